package survey

import (
	"cmp"
	"slices"

	"hopwire/internal/manage/operate"
)

// Self is the part of a Report for Roster.
type Self struct {
	operate.Presentation
	// Foreign has the broker's peers that are ActiveMQ, or that it has never reached.
	Foreign []operate.RosterEntry `json:"foreign,omitempty"`
}

// The reasons why a broker of an older release does not answer.
const (
	unknownQuestion = "its version of Hopwire does not know the question"
	noSurveys       = "its version of Hopwire does not share its state"
)

// Roster joins the reports for a question of kind Roster.
func (r *Result) Roster() *operate.Roster {
	roster := &operate.Roster{}
	listed, reported := map[string]bool{}, map[string]bool{}
	add := func(e operate.RosterEntry) {
		if key := cmp.Or(e.ID, e.Name); !listed[key] {
			listed[key] = true
			roster.Brokers = append(roster.Brokers, e)
		}
	}
	for _, x := range r.reports {
		reported[x.Name] = true
		if x.Refused == "" && x.Self != nil {
			add(operate.RosterEntry{ID: string(x.ID), Name: x.Name, Presentation: x.Self.Presentation})
		} else {
			add(silentEntry(x.Broker, cmp.Or(x.Refused, unknownQuestion)))
		}
	}
	for _, x := range r.reports {
		for _, p := range x.Peers {
			// A broker that has lost its store returns with a new id, and takes the old one's place.
			if isReplaced := p.FeedDown && reported[p.Name]; !isReplaced {
				add(silentEntry(p.Broker, cmp.Or(p.NotAsked, r.whyMissing())))
			}
		}
		if x.Self == nil {
			continue
		}
		for _, e := range x.Self.Foreign {
			add(operate.RosterEntry{Name: e.Name, Silent: cmp.Or(e.Silent, "it is not Hopwire"),
				Unmanageable: true})
		}
	}
	slices.SortStableFunc(roster.Brokers[1:],
		func(x, y operate.RosterEntry) int { return cmp.Compare(x.Name, y.Name) })
	return roster
}

func silentEntry(b Broker, why string) operate.RosterEntry {
	e := operate.RosterEntry{ID: string(b.ID), Name: b.Name, Silent: why}
	if why == unknownQuestion || why == noSurveys {
		e.Silent = "it runs an older release of Hopwire; upgrade it, or ask it by itself with --url"
		e.Unmanageable = true
	}
	return e
}
