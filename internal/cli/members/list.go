// Package members implements hopwire members: it shows the group of a replicated store, and changes
// it. Package cli finds the brokers.
package members

import (
	"cmp"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// Broker is a running broker with its answer to a ping.
type Broker struct {
	*control.Client
	Presence *manage.Presence
}

// OnePerGroup returns one member of each group that the brokers belong to: the master if it is
// among them. It fails if there is no group.
func OnePerGroup(brokers []Broker) (chosen []Broker, err error) {
	all := slices.DeleteFunc(slices.Clone(brokers),
		func(b Broker) bool { return b.Presence.Group == nil })
	slices.SortStableFunc(all, func(a, b Broker) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(rank(a), rank(b)))
	})
	for _, b := range all {
		if !slices.ContainsFunc(chosen, b.isListedBy) {
			chosen = append(chosen, b)
		}
	}
	switch {
	case len(chosen) > 0:
		return chosen, nil
	case slices.ContainsFunc(brokers, func(b Broker) bool { return b.Presence.Waits != "" }):
		return nil, message.Errorf(message.Unavailable, "no selected broker has opened a"+
			" <replicatedStore>; hopwire status shows what they wait for")
	}
	return nil, message.Errorf(message.NotFound, "no selected broker has a <replicatedStore>, so"+
		" there are no members")
}

// rank is lower for a member that knows more about its group.
func rank(b Broker) int {
	g := b.Presence.Group
	return slices.Index([]bool{g.Role == manage.RoleMaster, g.Problem == "", true}, true)
}

func (b Broker) isListedBy(other Broker) bool {
	return b.Name == other.Name && slices.ContainsFunc(other.Presence.Group.Members,
		func(m manage.Member) bool { return m.Address == b.Presence.Group.Address })
}

// View is the JSON of one group.
type View struct {
	Broker string `json:"broker"`
	*manage.Group
}

// Views returns the groups of the brokers.
func Views(brokers []Broker) (list manage.List[View]) {
	for _, b := range brokers {
		list = append(list, View{b.Name, b.Presence.Group})
	}
	return list
}

// Print prints a table for the group of each broker.
func Print(out io.Writer, brokers []Broker) {
	for i, b := range brokers {
		if i > 0 {
			terminal.Fprintln(out)
		}
		g := b.Presence.Group
		terminal.Fprintf(out, "broker %s  term %d  %s  (as seen by %s)\n", b.Name, g.Term, margin(g),
			g.Address)
		printTable(out, g)
		if g.Switching {
			terminal.Fprintf(out, "  the votes are moving to the other site\n")
		}
		findings := operate.MemberFindings(g)
		for j := range findings {
			terminal.Fprintf(out, "  %s\n", findings[j].Text)
		}
		if line := operate.GroupProblem(g); line != "" {
			terminal.Fprintf(out, "  %s\n", line)
		}
	}
}

func printTable(out io.Writer, g *manage.Group) {
	w := tabwriter.NewWriter(out, 2, 8, 2, ' ', 0)
	terminal.Fprintf(w, "  member\trole\tcondition\tlag\tversion\tbehind\n")
	for i := range g.Members {
		m := &g.Members[i]
		lag, behind := "-", "-"
		// Without a master, nobody knows what has been confirmed elsewhere.
		if m.Version != "" && g.Master != "" && m.Condition != manage.MemberOtherData {
			lag = strconv.FormatInt(m.Lag, 10)
		}
		if m.BehindMs != nil {
			behind = (time.Duration(*m.BehindMs/1000) * time.Second).String()
		}
		terminal.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\t%s\n", m.Address, m.Role, m.Condition, lag,
			cmp.Or(m.Version, "-"), behind)
	}
	w.Flush()
}

// margin says how close a group is to confirming nothing.
func margin(g *manage.Group) string {
	switch {
	case g.Master == "":
		return "no master"
	case g.SpareVoters <= 0:
		return "no voter may fail"
	}
	return plural.Of(g.SpareVoters, "voter") + " may fail"
}

// PrintRole prints the lines of hopwire status about a broker's group, if it has one.
func PrintRole(out io.Writer, st *manage.Status) {
	g := st.Group
	if g == nil {
		return
	}
	ok := 0
	for _, m := range g.Members {
		if m.Condition == manage.MemberOK {
			ok++
		}
	}
	terminal.Fprintf(out, "  member %s  %s  %d of %s ok, %s%s\n", g.Address,
		cmp.Or(g.Role, "not in the group"), ok, plural.Of(len(g.Members), "member"), margin(g),
		command.TextIf(ok < len(g.Members), "; see hopwire members"))
	if line := operate.GroupProblem(g); line != "" && st.Waits == "" {
		terminal.Fprintf(out, "  warning: %s\n", line)
	}
}
