package target

import (
	"context"
	"os"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// The variables of the admin/env.sh that hopwire init --hosts writes.
const (
	AdminURLVariable = "HOPWIRE_ADMIN_URL" // the HTTP ports of a cluster's hosts, between commas
	adminCAVariable  = "HOPWIRE_ADMIN_CA"
)

func adminURLs() []string {
	return strings.Split(strings.ReplaceAll(os.Getenv(AdminURLVariable), " ", ""), ",")
}

// usesAdminURL reports whether the environment selects the brokers.
func (f Flags) usesAdminURL() bool {
	isSelected := len(f.URLs) > 0 || slices.ContainsFunc(f.Broker, isURL) || f.PID != 0 ||
		f.DataDir != nil
	return os.Getenv(AdminURLVariable) != "" && !isSelected && !f.IgnoresAdminURL
}

// findAtAdminURL returns the brokers of the environment, or those of them that --broker names. One
// member stands for a replicated group, so that commands work while a host is down.
func (f Flags) findAtAdminURL(ctx context.Context) ([]*Broker, error) {
	all, err := f.DialCluster(ctx, adminURLs())
	if err != nil {
		return nil, err
	}
	member := BestMember(all)
	if member != nil {
		all = []*Broker{member}
	}
	if len(f.Broker) == 0 {
		return all, nil
	}
	for _, name := range f.Broker {
		if !slices.ContainsFunc(all, func(b *Broker) bool { return b.Name == name }) {
			return nil, message.Errorf(message.Unavailable, "no broker named %s answers at $%s; see"+
				" hopwire status, or unset the variable for the brokers on this machine", name,
				AdminURLVariable)
		}
	}
	return slices.DeleteFunc(all,
		func(b *Broker) bool { return !slices.Contains(f.Broker, b.Name) }), nil
}

// BestMember returns the master among some brokers, or else a member that knows it, or else any
// member of a group. It returns nil if no member has answered.
func BestMember(brokers []*Broker) *Broker {
	for _, suits := range []func(*manage.Group) bool{
		func(g *manage.Group) bool { return g.Role == manage.RoleMaster && g.Problem == "" },
		func(g *manage.Group) bool { return g.Master != "" && g.Problem == "" },
		func(g *manage.Group) bool { return g.BestCopy != "" },
		func(*manage.Group) bool { return true },
	} {
		for _, b := range brokers {
			if b.Err == nil && b.Presence.Group != nil && suits(b.Presence.Group) {
				return b
			}
		}
	}
	return nil
}
