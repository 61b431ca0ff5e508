package deploy

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/java/properties"
)

// This file says in words what a deployment changes. It prints names and limits, and never the
// value of another setting, which may be a secret.

// changes lists each change once, even if all hosts have it. connections is by user, and may be
// nil.
func (d *deployment) changes(connections map[string]int) (all []string) {
	if d.record != nil && d.isRollback && len(d.record.Changes) > 0 {
		all = append(all, d.record.Changes[0])
	}
	for _, h := range d.hosts {
		for _, change := range h.changesInWords(connections) {
			if !slices.Contains(all, change) {
				all = append(all, change)
			}
		}
	}
	return all
}

func (h *host) changesInWords(connections map[string]int) (all []string) {
	if !h.isSetUp() {
		return []string{"sets up " + h.name}
	}
	if h.newPackage != "" {
		all = append(all, strings.TrimSuffix("installs "+h.newPackage+" in place of "+h.oldPackage,
			" in place of "))
	}
	var ofConfig []string
	if h.oldConfig != nil {
		ofConfig = configChanges(h.oldConfig, h.config, connections)
	}
	all = append(all, ofConfig...)
	for _, name := range h.changed {
		old, now := h.installed[name], h.wanted[name]
		var said []string
		switch {
		case name == config.NetworkConsoleKey && h.has[name] == "":
			said = []string{"adds the network console"}
		case name == cluster.HostKeyFile, name == config.NetworkConsoleKey:
			said = []string{"replaces the certificate of " + h.name}
		case name == cluster.ConsoleUsersFile, name == config.NetworkConsoleUsers:
			said = listChanges("the console's user", properties.Decode(string(old)),
				properties.Decode(string(now)))
		case name == cluster.TrustFile:
			said = listChanges("the trusted CA", setOf(cluster.Authorities(old)),
				setOf(cluster.Authorities(now)))
		case h.has[name] == "":
			said = []string{"adds the file " + name}
		case len(ofConfig) > 0 && slices.Contains(cluster.StandardFiles, name):
			continue
		}
		if len(said) == 0 {
			said = []string{"changes the file " + name}
		}
		all = append(all, said...)
	}
	for _, name := range h.removed {
		all = append(all, "removes the file "+name)
	}
	return all
}

// maxNamedDiscards limits the queues that a plan names for each host.
const maxNamedDiscards = 10

// discards describes the non-persistent messages that the host's restart would discard now.
func (h *host) discards() (lines []string) {
	if h.status == nil || !h.restarts() {
		return nil
	}
	var others int64
	for i := range h.status.Destinations {
		switch q := &h.status.Destinations[i]; {
		case q.NonPersistent == 0:
		case len(lines) < maxNamedDiscards:
			lines = append(lines, plural.Of(q.NonPersistent, "non-persistent message")+" of "+q.Name)
		default:
			others += q.NonPersistent
		}
	}
	if others > 0 {
		lines = append(lines, plural.Of(others, "non-persistent message")+" of other queues")
	}
	return lines
}

func membersOf(b *config.Broker) map[string]bool {
	if b.Persistence.Replication == nil {
		return nil
	}
	return setOf(b.Persistence.Replication.Members())
}

func setOf(names []string) map[string]bool {
	set := map[string]bool{}
	for _, name := range names {
		set[name] = true
	}
	return set
}

// listChanges compares things of one kind by their names.
func listChanges[T any](kind string, old, now map[string]T) (all []string) {
	for _, name := range slices.Sorted(maps.Keys(now)) {
		before, existed := old[name]
		switch {
		case !existed:
			all = append(all, "adds "+kind+" "+name)
		case !reflect.DeepEqual(before, now[name]):
			all = append(all, "changes "+kind+" "+name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if _, stays := now[name]; !stays {
			all = append(all, "removes "+kind+" "+name)
		}
	}
	return all
}

func configChanges(oldConfig, newConfig *config.Config, connections map[string]int) []string {
	old, now := oldConfig.Broker(), newConfig.Broker()
	// Each of these describes a part of <broker>. A part that has changed in another way is only
	// named.
	described := map[string][]string{
		"plugins": append(userChanges(old.Auth, now.Auth, connections),
			listChanges("the permissions for", permissionsOf(old), permissionsOf(now))...),
		"transportConnectors": listChanges("transport connector", transportsOf(old),
			transportsOf(now)),
		"networkConnectors":       listChanges("network connector", networksOf(old), networksOf(now)),
		"destinationPolicy":       listChanges("the policy for", policiesOf(old), policiesOf(now)),
		"destinationInterceptors": listChanges("the forwarding rule for", rulesOf(old), rulesOf(now)),
		"persistenceAdapter":      listChanges("the member", membersOf(old), membersOf(now)),
		"systemUsage":             limitChanges(&old.Usage, &now.Usage),
	}
	var all []string
	for _, name := range old.Differences(now) {
		all = append(all, described[name]...)
		if len(described[name]) == 0 || (name == "plugins" && !old.SamePlugins(now)) {
			all = append(all, "changes "+name)
		}
	}
	if slices.Contains(oldConfig.NeedRestart(newConfig), "the web server") {
		all = append(all, "changes the console's port or its settings")
	}
	return all
}

func userChanges(old, now *config.SimpleAuth, connections map[string]int) (all []string) {
	usersOf := func(a *config.SimpleAuth) map[string]config.User {
		users := map[string]config.User{}
		if a != nil {
			for _, u := range a.Users {
				users[u.Name] = u
			}
		}
		return users
	}
	add := func(what, name string) {
		text := what + " user " + name
		if n := connections[name]; n > 0 {
			text += ", who has " + plural.Of(n, "connection")
		}
		all = append(all, text)
	}
	before, after := usersOf(old), usersOf(now)
	for _, name := range slices.Sorted(maps.Keys(after)) {
		u, existed := before[name]
		if !existed {
			add("adds", name)
			continue
		}
		if u.Password != after[name].Password {
			add("changes the password of", name)
		}
		if !slices.Equal(u.Groups, after[name].Groups) {
			add("changes the groups of", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, stays := after[name]; !stays {
			add("removes", name)
		}
	}
	return all
}

func permissionsOf(b *config.Broker) map[string][]config.Permissions {
	all := map[string][]config.Permissions{}
	if b.Authorization != nil {
		for _, e := range b.Authorization.Entries {
			all[e.Destination.String()] = append(all[e.Destination.String()], e.Permissions)
		}
	}
	return all
}

func transportsOf(b *config.Broker) map[string]string {
	all := map[string]string{}
	for _, t := range b.Transports {
		name := t.Name
		if name == t.URI.String() { // it has no name, and its options may have a secret
			name = t.URI.Scheme
		}
		all[fmt.Sprintf("%s on port %s", name, t.URI.Port)] = t.URI.Text()
	}
	return all
}

func networksOf(b *config.Broker) map[string]config.Network {
	all := map[string]config.Network{}
	for _, n := range b.Networks {
		unplaced := *n
		unplaced.Pos = config.Pos{}
		all[n.Name] = unplaced
	}
	return all
}

func policiesOf(b *config.Broker) map[string]policy.Entry {
	all := map[string]policy.Entry{}
	for _, e := range b.Policy.All() {
		name := e.Destination.String()
		if e.Destination == (message.Destination{}) {
			name = "all other destinations"
		}
		unplaced := *e
		unplaced.Source = ""
		all[name] = unplaced
	}
	return all
}

func rulesOf(b *config.Broker) map[string]string {
	all := map[string]string{}
	for _, c := range b.Virtual.Composites {
		all[c.Name.String()] += fmt.Sprintf("%+v", c)
	}
	for _, t := range b.Virtual.Topics {
		all["virtual topic "+t.Name] += fmt.Sprintf("%+v", t)
	}
	return all
}

func limitChanges(old, now *config.Usage) (all []string) {
	for _, l := range []struct {
		name     string
		old, now int64
	}{
		{"memoryUsage", old.Memory.Bytes, now.Memory.Bytes},
		{"storeUsage", old.Store.Bytes, now.Store.Bytes},
		{"tempUsage", old.Temp.Bytes, now.Temp.Bytes},
		{"jobSchedulerUsage", old.Jobs.Bytes, now.Jobs.Bytes},
	} {
		if l.old != l.now && l.old > 0 && l.now > 0 {
			all = append(all, fmt.Sprintf("changes %s from %s to %s", l.name, plural.Bytes(l.old),
				plural.Bytes(l.now)))
		}
	}
	return all
}
