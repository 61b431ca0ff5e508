package manage

import (
	"strings"

	"hopwire/internal/broker"
	"hopwire/internal/message"
)

// rightFor returns the fix for a denied operation. A client without a user name must log in
// before it can be granted anything.
func rightFor(r *broker.Refusal) string {
	switch {
	case r.Stranger:
		return "add a simpleAuthenticationPlugin; without authentication no client has any permission"
	case r.User != "":
		return message.AccessDenied.Releases() + groupsFor(r)
	case strings.HasPrefix(r.Who, "bridge "):
		return "set userName on the networkConnector to a user that has the permission" + groupsFor(r)
	}
	return "connect with the name and password of a user that has the permission" + groupsFor(r)
}

// groupsFor lists the user's groups and the groups that have the permission.
func groupsFor(r *broker.Refusal) string {
	have := "; the user is in no group"
	switch {
	case r.User == "":
		have = ""
	case len(r.Groups) > 0:
		have = "; the user is in " + strings.Join(r.Groups, ", ")
	}
	if len(r.Given) == 0 {
		return have + "; no group has the permission"
	}
	return have + "; groups with the permission: " +
		strings.Replace(strings.Join(r.Given, ", "), "*", "* (any)", 1)
}
