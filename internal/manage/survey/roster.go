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
	// Linked names the broker's peers that belong to another cluster.
	Linked []string `json:"linked,omitempty"`
}

// unknownQuestion is the answer to a kind of question that a later release has added.
const unknownQuestion = "its version of Hopwire does not know the question"

// Roster joins the reports for a question of kind Roster.
func (r *Result) Roster() *operate.Roster {
	roster := &operate.Roster{}
	listed, reported := map[string]bool{}, map[string]bool{}
	isOwn := r.ownCluster()
	add := func(e operate.RosterEntry) {
		e.Linked = e.Linked || (e.ID != "" && !isOwn[e.Name])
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
				Unmanageable: true, Linked: e.Linked || !isOwn[x.Name]})
		}
	}
	slices.SortStableFunc(roster.Brokers[1:],
		func(x, y operate.RosterEntry) int { return cmp.Compare(x.Name, y.Name) })
	return roster
}

// ownCluster has the names of the brokers that can be reached without a link to another cluster.
func (r *Result) ownCluster() map[string]bool {
	isOwn := map[string]bool{r.reports[0].Name: true}
	for todo := []*Report{r.reports[0]}; len(todo) > 0; todo = todo[1:] {
		x := todo[0]
		for _, p := range x.Peers {
			if isOwn[p.Name] || (x.Self != nil && slices.Contains(x.Self.Linked, p.Name)) {
				continue
			}
			isOwn[p.Name] = true
			if i, hasReported := r.index[p.ID]; hasReported {
				todo = append(todo, r.reports[i])
			}
		}
	}
	return isOwn
}

func silentEntry(b Broker, why string) operate.RosterEntry {
	return operate.RosterEntry{ID: string(b.ID), Name: b.Name, Silent: why}
}
