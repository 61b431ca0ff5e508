package cli

import (
	"context"
	"os"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
)

// The variables of the admin/env.sh that hopwire init --hosts writes.
const (
	adminURLVariable = "HOPWIRE_ADMIN_URL" // the HTTP ports of a cluster's hosts, between commas
	adminCAVariable  = "HOPWIRE_ADMIN_CA"
)

// usesAdminURL reports whether the environment selects the brokers.
func (f brokerFlag) usesAdminURL() bool {
	isSelected := len(f.URLs) > 0 || slices.ContainsFunc(f.Broker, isURL) || f.PID != 0 ||
		f.DataDir != nil
	return os.Getenv(adminURLVariable) != "" && !isSelected && !f.ignoresAdminURL
}

// findAtAdminURL returns the brokers of the environment, or those of them that --broker names. One
// member stands for a replicated group, so that commands work while a host is down.
func (f brokerFlag) findAtAdminURL(ctx context.Context) ([]*localBroker, error) {
	urls := strings.Split(strings.ReplaceAll(os.Getenv(adminURLVariable), " ", ""), ",")
	all, err := f.dialCluster(ctx, urls)
	if err != nil {
		return nil, err
	}
	member := bestMember(all)
	if member != nil {
		all = []*localBroker{member}
	}
	if len(f.Broker) == 0 {
		return all, nil
	}
	for _, name := range f.Broker {
		if !slices.ContainsFunc(all, func(b *localBroker) bool { return b.Name == name }) {
			return nil, message.Errorf(message.Unavailable, "no broker named %s answers at $%s; see"+
				" hopwire status, or unset the variable for the brokers on this machine", name,
				adminURLVariable)
		}
	}
	return slices.DeleteFunc(all,
		func(b *localBroker) bool { return !slices.Contains(f.Broker, b.Name) }), nil
}
