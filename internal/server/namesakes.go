package server

import (
	"context"
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// DurableUse implements operate.Namesakes.
func (mg *management) DurableUse(ctx context.Context, clientID, name string,
) (*operate.DurableUse, error) {
	return askLoop(ctx, mg.b, func(done func(*operate.DurableUse, error)) {
		d, u, err := mg.b.core.DurableUse(clientID, name)
		if err != nil {
			done(nil, err)
			return
		}
		hashes := u.Consumed.Encode()
		out := &operate.DurableUse{Destination: d.Dest.Name.String(), Size: d.Size(),
			Cutoff: u.Cutoff.String(), Connected: u.IsConnected, UnusedMs: u.Unused.Milliseconds(),
			UnusedAtLeast: u.IsLowerBound,
			Consumed:      operate.Consumed{Hashes: slices.Concat(hashes[:]...)}}
		if u.HasForgotten {
			out.Consumed.ForgottenMs = new(u.Forgotten.Milliseconds())
		}
		done(out, nil)
	})
}

// CompareDurable implements operate.Namesakes.
func (mg *management) CompareDurable(ctx context.Context, r operate.DurableComparison,
) (*operate.DurableCompared, error) {
	if err := manage.MayChange(ctx); err != nil && r.Remove {
		return nil, err
	}
	cutoff, err := dest.ParseCutoff(r.Cutoff)
	if err != nil {
		return nil, err
	}
	c := admin.Comparison{Durable: network.DurableKey{ClientID: r.ClientID, Name: r.Name},
		Cutoff: cutoff, IsMoving: mg.b.core.IsMoving, Removes: r.Remove, By: manage.Operator(ctx)}
	for _, x := range r.Namesakes {
		u := dest.Use{Consumed: &audit.Digest{}, HasForgotten: x.ForgottenMs != nil}
		u.Consumed.Merge([2][]byte{x.Hashes}, math.MaxInt) // the size of a request limits it
		if u.HasForgotten {
			u.Forgotten = time.Duration(*x.ForgottenMs) * time.Millisecond
		}
		c.Namesakes = append(c.Namesakes, u)
	}
	var scan *admin.Scan // only the loop uses it
	compared, err := askLoop(ctx, mg.b, func(done func(admin.Compared, error)) {
		scan = mg.b.core.Compare(c, done)
	})
	if ctx.Err() != nil {
		mg.b.loop.Post(func() {
			if scan != nil {
				scan.Cancel()
			}
		})
	}
	if err != nil {
		return nil, err
	}
	out := &operate.DurableCompared{Unconsumed: compared.Unconsumed, Unknown: compared.Unknown,
		Refusal: compared.Refusal()}
	if r.Remove {
		out.Removed = manage.FromRemoved(compared.Removed)
	}
	return out, nil
}
