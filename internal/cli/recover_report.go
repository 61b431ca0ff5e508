package cli

import (
	"cmp"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/members"
	"hopwire/internal/server"
)

// recoveryJSON is the output of hopwire recover --json.
type recoveryJSON struct {
	Broker     string    `json:"broker"`
	DataFolder string    `json:"dataFolder"`
	Member     string    `json:"member"`
	Voter      bool      `json:"voter"`
	Term       uint64    `json:"term"`
	Index      uint64    `json:"index"`
	OldMembers []string  `json:"oldMembers"`
	NewMembers []string  `json:"newMembers"`
	Damage     string    `json:"damage,omitempty"`
	LogDamage  string    `json:"logDamage,omitempty"`
	Recovered  bool      `json:"recovered"`
	CurrentAt  time.Time `json:"currentAt,omitzero"`
}

// printRecovery describes a member, what its recovery may lose, and the next steps. done says
// whether it has been recovered.
func printRecovery(w io.Writer, s *server.Setup, r *server.Recovery, done, asJSON bool) error {
	if asJSON {
		text, err := json.MarshalIndent(recoveryJSON{Broker: s.Name(), DataFolder: s.StoreDirectory(),
			Member: r.Member, Voter: r.Votes, Term: r.Term, Index: r.Index,
			OldMembers: append([]string{}, r.Members...), NewMembers: r.Voters, Damage: r.Damage,
			LogDamage: r.LogDamage, Recovered: done, CurrentAt: r.CurrentAt}, "", "  ")
		if err == nil {
			_, err = terminal.Fprintf(w, "%s\n", terminal.JSON(text))
		}
		return err
	}
	describeRecovery(w, s, r)
	terminal.Fprintf(w, `
What the old group confirmed without this member is lost: sent messages may be missing, and
consumed ones may be delivered again. Unless this is a drill, the old members must stay down: a
majority of them would serve clients beside the new group. Only hopwire members recover stops them.

Next:
`)
	for i, step := range recoverySteps(s, r, done) {
		terminal.Fprintf(w, "  %d. %s\n", i+1, step)
	}
	result := "nothing was changed"
	if done {
		result = "recovered: this member founds a new group at its next start"
	}
	_, err := terminal.Fprintf(w, "\n%s\n", result)
	return err
}

func describeRecovery(w io.Writer, s *server.Setup, r *server.Recovery) {
	terminal.Fprintf(w, "broker %s, member %s, store %s\n", s.Name(), r.Member, s.StoreDirectory())
	terminal.Fprintf(w, "  log position: term %d, index %d\n", r.Term, r.Index)
	if !r.CurrentAt.IsZero() {
		terminal.Fprintf(w, "  last current: %s\n", members.DescribeAge(r.CurrentAt))
	}
	terminal.Fprintf(w, "  old group:    %s\n", cmp.Or(strings.Join(r.Members, ", "), "unknown"))
	terminal.Fprintf(w, "  new group:    %s\n", strings.Join(r.Voters, ", "))
	if r.Damage != "" {
		terminal.Fprintf(w, "  it was found damaged, so prefer another member: %s\n", r.Damage)
	}
	if r.LogDamage != "" {
		terminal.Fprintf(w, "  its log cannot be read to its end, so its last writes are lost: %s\n",
			r.LogDamage)
	}
}

func recoverySteps(s *server.Setup, r *server.Recovery, done bool) (list []string) {
	others := slices.DeleteFunc(slices.Clone(r.Voters), func(a string) bool { return a == r.Member })
	if !done {
		list = append(list,
			"If a majority of the old voters can be started, do that instead: it loses nothing.",
			"Stop all members, and run this command on each. The one with the highest term, and then"+
				" the highest index, has lost the least.")
		if len(others) == len(r.Voters) {
			list = append(list, "In this member's file, move "+r.Member+" from learners to members.")
		}
		return append(list, "In the chosen member's file, list only members that can be started,"+
			" which may be itself alone.", "Run hopwire recover --accept-loss on that file.")
	}
	if len(others) > 0 {
		list = append(list, "Empty the directories of "+strings.Join(others, ", ")+", give them the"+
			" same members, and start them. The new group waits for all of them.")
	}
	return append(list, "Start this member with its service, or with hopwire start "+s.File(),
		"If another old member is to join the new group, move its directory aside, and add it with"+
			" hopwire members add.")
}
