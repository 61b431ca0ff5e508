package change

import (
	"context"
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
		if err != nil {
			return nil, err
		}
		if d.Kept != nil {
			all[a] = d.Kept.Cutoff
		}
	}
	return all, nil
}
