package jaas

import (
	"maps"
	"slices"
	"strings"

	"hopwire/internal/security"
)

// Rosters returns the users of each login module, as the next login would see them. It may read
// files, but contacts no directory or service.
func (a *Authenticator) Rosters() (all []security.Roster) {
	realms := slices.Compact([]string{a.options.PasswordRealm, a.options.CertificateRealm})
	for _, name := range realms {
		if name == "" {
			continue
		}
		r, err := a.realm(name)
		if err != nil {
			// The error may quote a line of login.config, and so a password.
			all = append(all, security.Roster{Source: "realm " + name,
				Unlisted: "the realm cannot be loaded, and lets nobody in; hopwire check says why"})
			continue
		}
		for _, s := range r.steps {
			roster := rosterOf(s.module)
			roster.Source = s.Class[strings.LastIndexByte(s.Class, '.')+1:] + " of realm " + name
			all = append(all, roster)
		}
	}
	return all
}

var unreadableRoster = security.Roster{
	Unlisted: "its files cannot be read, so it lets nobody in; hopwire check says why"}

func rosterOf(of module) security.Roster {
	switch m := of.(type) {
	case propertiesModule:
		users, err := m.users.get()
		if err != nil {
			return unreadableRoster
		}
		return withGroups(slices.Collect(maps.Keys(users)), m.groups)
	case certificateModule:
		subjects, err := m.users.get()
		if err != nil {
			return unreadableRoster
		}
		users := slices.Collect(maps.Values(subjects.exact))
		for _, p := range subjects.patterns {
			users = append(users, p.user)
		}
		return withGroups(users, m.groups)
	case karafModule:
		users, err := m.users.get()
		if err != nil {
			return unreadableRoster
		}
		r := security.Roster{Groups: map[string][]string{}}
		for name, u := range users {
			r.Groups[name] = u.roles
		}
		return r
	case guestModule:
		return security.Roster{Groups: map[string][]string{m.user: {m.group}},
			Unlisted: "it checks no password, and admits clients as " + m.user}
	case ldapModule:
		return security.Roster{Unlisted: "its users and groups are in an LDAP directory, which the" +
			" broker asks about one login at a time"}
	case tokenModule:
		return security.Roster{Unlisted: "each token names its user and groups, so only the identity" +
			" provider can list them"}
	}
	return security.Roster{Unlisted: "a login service decides about each login, so only that service" +
		" can list its users and groups"}
}

// withGroups goes by the file of users. A name that is only in the file of groups cannot log in,
// and may be a password in the wrong file.
func withGroups(users []string, groups *file[memberships]) security.Roster {
	byUser, err := groups.get()
	if err != nil {
		return unreadableRoster
	}
	r := security.Roster{Groups: make(map[string][]string, len(users))}
	for _, user := range users {
		r.Groups[user] = byUser[user]
	}
	return r
}
