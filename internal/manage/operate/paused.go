package operate

import (
	"maps"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// MaxPaused limits the names in PausedQueues.
const MaxPaused = 100

// PausedQueues are the queues that an operator has paused on one broker.
type PausedQueues struct {
	Names manage.List[string] `json:"names"`
	More  bool                `json:"more,omitempty"` // some are left out
}

// PartlyPaused has a finding for each queue that is paused on some brokers of a map, and not on
// others. A broker that does not have the queue yet would deliver, so it counts as not paused.
func PartlyPaused(m *Map, severity string) (findings []Finding) {
	pausedOn := map[string][]string{}
	var known []string // the brokers that have listed all their paused queues
	for _, b := range m.Brokers {
		if b.Report == nil || b.Report.Paused == nil {
			continue
		}
		if !b.Report.Paused.More {
			known = append(known, b.Name)
		}
		for _, queue := range firstOf(b.Report.Paused.Names, MaxPaused) {
			pausedOn[queue] = append(pausedOn[queue], b.Name)
		}
	}
	for _, queue := range slices.Sorted(maps.Keys(pausedOn)) {
		paused := pausedOn[queue]
		others := slices.DeleteFunc(slices.Clone(known),
			func(name string) bool { return slices.Contains(paused, name) })
		if len(others) > 0 {
			name := advice.Argument(inspect.ShortName(ParseListed(queue)))
			findings = append(findings, Finding{Severity: severity, Broker: paused[0],
				Part: DestinationPart, Subject: queue, Reason: string(message.Paused),
				Text: "it is paused on " + SomeNames(paused) + ", but not on " + SomeNames(others),
				Fix:  "run hopwire pause --all-brokers " + name + " or hopwire resume --all-brokers " + name})
		}
	}
	return findings
}

// SomeNames lists the first few of some brokers, and counts the rest.
func SomeNames(names []string) string {
	const shown = 6
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:shown], ", ") + " and " + plural.Of(len(names)-shown, "other broker")
}
