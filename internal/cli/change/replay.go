package change

import (
	"context"
	"fmt"
	"net/url"

	"hopwire/internal/cli/target"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// consumedCutoffs returns where a queue's consumed messages end on each broker, before any of them
// replays. A later broker would otherwise replay what its clients have consumed of an earlier
// replay.
func consumedCutoffs(ctx context.Context, brokers []*target.Broker, queue string) (cutoffs, error) {
	all := cutoffs{}
	for _, a := range brokers {
		d, err := allbrokers.Get[operate.Destination](ctx, a, "/destination", url.Values{"name": {queue}})
		switch {
		case err != nil:
			return nil, err
		case d.Kept != nil:
			all[a] = d.Kept.Cutoff
		case d.Kind == operate.Queue:
			return nil, fmt.Errorf("broker %s: %w", a.Name, operate.ErrCannotKeep)
		}
	}
	return all, nil
}
