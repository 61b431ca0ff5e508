package server

import (
	"cmp"
	"context"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/security"
	"hopwire/internal/security/jaas"
	"hopwire/internal/server/policyview"
	"hopwire/internal/setup/settings"
	"hopwire/internal/web"
)

// DestinationSettings implements operate.Access. A read-only operator may ask, because the
// explanation of a refusal names the same groups.
func (b *Broker) DestinationSettings(ctx context.Context, text string,
) (*operate.DestinationSettings, error) {
	name, err := parseSingleName(text)
	if err != nil {
		return nil, err
	}
	return askLoop(ctx, b, func(done func(*operate.DestinationSettings, error)) {
		details := b.core.Details([]message.Destination{name})
		if len(details) == 0 {
			done(nil, b.errAbsent(name, ""))
			return
		}
		entry := details[0].Policy
		s := &operate.DestinationSettings{Broker: b.config.Name, Destination: name.String(),
			PolicySource: entry.Source, Policy: policyview.Settings(entry, name),
			Permissions: b.identities.permissions(name)}
		if !entry.Destination.IsZero() {
			s.PolicyFor = entry.Destination.String()
		}
		done(s, nil)
	})
}

// permissions runs on the loop.
func (ids *identities) permissions(name message.Destination) operate.Permissions {
	switch {
	case ids.perms == nil:
		return operate.Permissions{Unrestricted: true, Remark: "the broker has no authorizationPlugin"}
	case ids.simple == nil && ids.jaas == nil:
		return operate.Permissions{Remark: "the broker has an authorizationPlugin but no" +
			" authentication plugin, so every client is denied"}
	case ids.ldap != nil && !ids.ldap.Known():
		return operate.Permissions{Remark: "the permissions are in an LDAP directory that has not" +
			" answered yet, so no client can log in"}
	case name.IsTemp() && ids.perms.Temp == nil:
		return operate.Permissions{Unrestricted: true, Remark: "the authorizationMap has no" +
			" tempDestinationAuthorizationEntry"}
	}
	return operate.Permissions{Read: ids.perms.Groups(access.Read, name),
		Write: ids.perms.Groups(access.Write, name), Admin: ids.perms.Groups(access.Admin, name)}
}

// Users implements operate.Access.
func (b *Broker) Users(ctx context.Context) (*operate.Users, error) {
	if manage.MayChange(ctx) != nil {
		return nil, message.Errorf(message.Denied, "only a user with the admin role may list the users")
	}
	all := &operate.Users{Broker: b.config.Name}
	for _, roster := range b.identities.rosters() {
		addRoster(all, operate.ForClients, roster)
	}
	for _, port := range b.httpPorts() {
		login := port.options.Login
		first := len(all.Items)
		for _, roster := range httpRosters(login, b.config.DemandsLogins()) {
			addRoster(all, operate.ForHTTP, roster)
		}
		for i := first; i < len(all.Items); i++ {
			setHTTPRole(&all.Items[i], login)
		}
	}
	slices.SortStableFunc(all.Items,
		func(x, y operate.User) int { return cmp.Compare(x.Name, y.Name) })
	return all, nil
}

func addRoster(to *operate.Users, use string, r security.Roster) {
	to.Sources = append(to.Sources,
		operate.UserSource{For: use, Name: r.Source, Users: len(r.Groups), Unlisted: r.Unlisted})
	for name, groups := range r.Groups {
		// The group "*" only stands in for having none.
		groups = slices.DeleteFunc(slices.Sorted(slices.Values(groups)),
			func(group string) bool { return group == "*" })
		to.Items = append(to.Items,
			operate.User{Name: name, For: use, Source: r.Source, Groups: slices.Compact(groups)})
	}
}

func (ids *identities) rosters() []security.Roster {
	switch {
	case ids.jaas != nil:
		return ids.jaas.Rosters()
	case ids.simple != nil:
		return []security.Roster{ids.simple.Roster()}
	}
	return []security.Roster{{Source: "no authentication plugin",
		Unlisted: "the broker checks no user name or password"}}
}

// httpRosters returns the users of the HTTP port. login is nil if the port asks for none.
func httpRosters(login *web.Login, takesBrokerUsers bool) []security.Roster {
	if login == nil && takesBrokerUsers {
		return []security.Roster{{Source: "the clients' users",
			Unlisted: "without one of their logins, the port shows no message and changes nothing"}}
	}
	if login == nil {
		return []security.Roster{{Source: "no login",
			Unlisted: "every user of the broker's machine is an administrator"}}
	}
	switch users := login.Users.(type) {
	case *jaas.Authenticator:
		return users.Rosters()
	case settings.UsersFile:
		roster := security.Roster{Source: "file " + string(users)}
		if realm, err := users.Read(); err != nil {
			roster.Unlisted = "the file cannot be read, so it lets nobody in; hopwire check says why"
		} else {
			roster.Groups = realm.Roles()
		}
		return []security.Roster{roster}
	}
	return nil
}

// setHTTPRole also removes the groups that mean nothing to the port. In Jetty's file, the part of a
// password after a comma is read as such a group.
func setHTTPRole(u *operate.User, login *web.Login) {
	has := func(roles []string) bool {
		return slices.ContainsFunc(roles, func(role string) bool {
			return role == web.AnyRole || slices.Contains(u.Groups, role)
		})
	}
	switch {
	case has(login.Admins):
		u.HTTPRole = operate.HTTPAdmin
	case has([]string{web.MonitorRole}):
		u.HTTPRole = operate.HTTPMonitor
	case has([]string{web.OperatorRole}):
		u.HTTPRole = operate.HTTPOperator
	case has(login.Readers):
		u.HTTPRole = operate.HTTPReadOnly
	default:
		u.HTTPRole = operate.HTTPNone
	}
	known := slices.Concat(login.Admins, login.Readers, []string{web.OperatorRole, web.MonitorRole})
	u.Groups = slices.DeleteFunc(u.Groups,
		func(group string) bool { return !slices.Contains(known, group) })
}

// PermissionStamp implements operate.Access for an administrator. The guard answers for all others.
func (b *Broker) PermissionStamp(context.Context) (string, error) { return "admin", nil }
