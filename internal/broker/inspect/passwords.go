package inspect

import (
	"maps"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
)

// maxClientsNamed limits the clients that one finding names.
const maxClientsNamed = 5

// changedPasswords has a finding for each user with connections that could not log in again.
func (in *Inspector) changedPasswords() (all []Failing) {
	byUser := map[string][]*conn.Conn{}
	for _, c := range in.Conns.All() {
		if p := &c.Principal; p.PasswordChanged != nil && p.PasswordChanged() {
			byUser[p.User] = append(byUser[p.User], c)
		}
	}
	users := slices.Sorted(maps.Keys(byUser))
	for _, user := range users[:min(len(users), maxPerReason)] {
		list := byUser[user]
		var names []string
		for _, c := range list[:min(len(list), maxClientsNamed)] {
			names = append(names, "client "+c.Identity(c.ClientID, user).ID+" at "+c.Remote.Place())
		}
		if more := len(list) - len(names); more > 0 {
			names = append(names, "and "+plural.Of(more, "other client"))
		}
		all = append(all, Failing{Severity: Warning, Reason: message.PasswordChanged,
			Text: plural.Of(len(list), "connection") + " logged in with a password that is no longer" +
				" valid, and will be refused at the next reconnect or failover",
			Details: "user " + user + ", " + strings.Join(names, ", "),
			Fix:     message.PasswordChanged.Releases()})
	}
	return all
}
