package inspect

import (
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
)

// maxSimilar limits the destinations that similarWithConsumers names.
const maxSimilar = 3

// similarWithConsumers points out consumers that probably meant a destination without any: their
// destination differs only in case, or in being a queue or a topic.
func (in *Inspector) similarWithConsumers(d *dest.Destination) (hints []advice.Advice) {
	if d.HasSubscribers() {
		return nil
	}
	for other := range in.Dests.Named() {
		local, remote := len(other.Consumers)+len(other.Bindings), len(other.Bridges)
		if local+remote == 0 || !strings.EqualFold(other.Name.Name, d.Name.Name) {
			continue
		}
		has := plural.Of(local, "consumer")
		if local == 0 {
			has = "a consumer on another broker"
		}
		why := "names are case-sensitive"
		if other.Name.Kind != d.Name.Kind {
			why = "a queue and a topic are different destinations"
		}
		hints = append(hints, advice.Advice{Text: other.Name.String() + " has " + has + ", but " + why,
			Fix: "use the same destination in producers and consumers"})
		if len(hints) == maxSimilar {
			break
		}
	}
	return hints
}
