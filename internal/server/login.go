package server

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/bridge"
	"hopwire/internal/broker"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/event"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/security"
	"hopwire/internal/security/jaas"
	"hopwire/internal/security/ldap"
	"hopwire/internal/security/throttle"
	"hopwire/internal/setup/settings"
)

// loginFilePeriod is how often the files of login modules with reload=true are checked for users
// who must be disconnected. A login always sees the current files.
const loginFilePeriod = time.Second

// identities holds a broker's users and permissions. At most one of simple and jaas is set.
type identities struct {
	simple *security.Simple
	jaas   *jaas.Authenticator
	perms  *security.Map     // nil without an authorizationPlugin; belongs to the loop
	ldap   *ldap.Permissions // nil unless the permissions are in a directory
	// inForce is perms, for other goroutines.
	inForce atomic.Pointer[security.Map]
}

// setUpLogins creates the authenticator and the authorizer.
func (b *Broker) setUpLogins(o *broker.Options) (err error) {
	ids, ctx := &b.identities, b.group.Context()
	switch c := b.config; {
	case c.JAAS != nil:
		ids.jaas = settings.JAAS(ctx, c.JAAS)
		o.Authenticator = throttle.New(ctx, ids.jaas)
		o.CertificateLogin = c.JAAS.CertificateRealm != ""
	case c.Auth != nil:
		if ids.simple, err = settings.Authenticator(c.Auth); err != nil {
			return err
		}
		o.Authenticator = throttle.New(ctx, ids.simple)
		o.IsOutdated = ids.simple.IsOutdated
	}
	if a := b.config.Authorization; a != nil {
		ids.perms = settings.Authorizer(a)
		if a.LDAP != nil {
			ids.ldap, err = settings.LDAPPermissions(a.LDAP)
			if err != nil {
				return err
			}
			ids.perms, o.Authenticator = ids.ldap.First(ctx, b.log), ids.ldap.Guard(o.Authenticator)
		}
		o.Authorizer = ids.perms
		ids.inForce.Store(ids.perms)
	}
	return nil
}

// watchDirectory applies the changes of the permissions in LDAP, until the broker stops.
func (b *Broker) watchDirectory(ctx context.Context) error {
	b.identities.ldap.Follow(ctx, b.log, func(perms *security.Map, narrowed bool) {
		b.loop.Post(func() { b.replacePermissions(perms, narrowed, "LDAP") })
	})
	return nil
}

// localLogin returns the login of a connector's bridges to this broker, or nil if they need none.
func (b *Broker) localLogin(n *networkConnector) bridge.LocalLogin {
	login := b.localUser(n)
	if b.identities.ldap == nil {
		return login
	}
	return func(peer bridge.Hello, done func(*message.Principal, error)) {
		if b.identities.ldap.Known() {
			login(peer, done)
		} else {
			done(nil, ldap.ErrUnknown)
		}
	}
}

func (b *Broker) localUser(n *networkConnector) bridge.LocalLogin {
	ids := &b.identities
	switch {
	case ids.jaas != nil:
	case ids.perms == nil:
		return nil
	default:
		return func(_ bridge.Hello, done func(*message.Principal, error)) {
			done(settings.LocalUser(n.Network, ids.simple), nil)
		}
	}
	// As in ActiveMQ, the certificate of this login is the one that the peer presented.
	return func(peer bridge.Hello, done func(*message.Principal, error)) {
		login := access.Login{UserName: n.UserName, TLS: len(peer.PeerCertificates) > 0,
			Certificates: peer.PeerCertificates}
		var p message.Principal
		var err error
		b.background(func() {
			if login.Password, err = n.login.Local(b.group.Context()); err == nil {
				p, err = ids.jaas.Authenticate(login)
			}
		}, func() {
			if err != nil {
				err = message.Errorf(message.KindOf(err), "%s", access.Explain(err))
			}
			done(&p, err)
		})
	}
}

// watchLoginFiles disconnects the users whom a changed file has removed, until the broker stops.
func (b *Broker) watchLoginFiles(ctx context.Context) error {
	rungroup.Every(ctx, loginFilePeriod, func() {
		if changed := b.identities.jaas.Poll(); len(changed) > 0 {
			problems := b.identities.jaas.Check()
			b.loop.Post(func() {
				b.closeOutdatedLogins()
				b.log.Info("login files reloaded", "files", strings.Join(changed, ","))
				for _, p := range problems {
					b.log.Warn(p.Error())
				}
			})
		}
	})
	return nil
}

// loginErrors describes the realms and files that let nobody in. It may read files.
func (b *Broker) loginErrors() (lines []string) {
	if d := b.identities.ldap; d != nil {
		lines = d.Problems()
	}
	if b.identities.jaas == nil {
		return lines
	}
	for _, p := range b.identities.jaas.Check() {
		if !p.Severity.IsWarning() {
			lines = append(lines, p.Error())
		}
	}
	return slices.Compact(lines)
}

func (b *Broker) closeOutdatedLogins() {
	b.core.CloseOutdatedLogins()
	for _, c := range b.connectors {
		if as := c.LocalUser(); as != nil && as.IsOutdated() {
			c.Restart("its user on this broker has changed")
		}
	}
}

// reloadPermissions applies the users and permissions of a changed configuration file. It runs on
// the loop. Whether a broker has them at all changes only with a restart.
func (b *Broker) reloadPermissions(now *config.Broker) error {
	ids := &b.identities
	if ids.simple != nil && now.Auth != nil {
		users, err := settings.Authenticator(now.Auth)
		if err != nil {
			return err
		}
		ids.simple.Replace(users)
		b.closeOutdatedLogins()
	}
	if ids.perms == nil || now.Authorization == nil || ids.ldap != nil ||
		now.Authorization.LDAP != nil {
		return nil
	}
	perms := settings.Authorizer(now.Authorization)
	if reflect.DeepEqual(perms, ids.perms) {
		return nil
	}
	b.replacePermissions(perms, !perms.KeepsReaders(ids.perms), b.file)
	return nil
}

// replacePermissions runs on the loop. narrowed says that a user may have lost a read permission.
func (b *Broker) replacePermissions(perms *security.Map, narrowed bool, by string) {
	b.identities.perms = perms
	b.identities.inForce.Store(perms)
	b.core.ReplaceAuthorizer(perms, narrowed)
	b.events.Broker(event.Event{Kind: event.AdminAction, By: by, Text: "permissions changed"})
	if narrowed {
		for _, c := range b.connectors {
			c.Restart("read permissions were withdrawn")
		}
	}
}
