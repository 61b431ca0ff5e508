package guard

import (
	"context"

	"hopwire/internal/manage/operate"
)

// DurableUse implements operate.Namesakes. The hashes would confirm a guessed message id.
func (g guard) DurableUse(ctx context.Context, clientID, name string) (*operate.DurableUse, error) {
	o, err := g.operatorOf(ctx)
	if err != nil {
		return nil, err
	}
	use, err := g.Operations.DurableUse(ctx, clientID, name)
	if err == nil && o != nil {
		err = o.require(toRead, parse(use.Destination))
	}
	if err != nil {
		return nil, err
	}
	return use, nil
}

// CompareDurable implements operate.Namesakes. It reads the subscription's messages.
func (g guard) CompareDurable(ctx context.Context, c operate.DurableComparison,
) (*operate.DurableCompared, error) {
	if _, err := g.DurableUse(ctx, c.ClientID, c.Name); err != nil {
		return nil, err
	}
	return g.Operations.CompareDurable(ctx, c)
}
