package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"sync"

	"hopwire/client"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/export"
	"hopwire/internal/manage/guard"
	"hopwire/internal/manage/operate"
	"hopwire/internal/security/jaas"
	"hopwire/internal/setup/settings"
	"hopwire/internal/web"
)

// This file connects package guard and the management ports to the broker's users and permissions.

// Operations implements operate.Subject.
func (m controlSubject) Operations() (operate.Operations, error) { return guard.New(m, m), nil }

// Status implements operate.Subject.
func (m controlSubject) Status(ctx context.Context) (*manage.Status, error) {
	s, err := m.Broker.Status(ctx)
	if err != nil {
		return nil, err
	}
	return guard.LimitStatus(ctx, m, s)
}

// AuthorizationMap implements guard.Broker.
func (m controlSubject) AuthorizationMap() guard.Map {
	if perms := m.identities.inForce.Load(); perms != nil {
		return perms
	}
	return nil
}

// DeadLetterTargets implements guard.Broker.
func (m controlSubject) DeadLetterTargets(ctx context.Context) (*inspect.DeadLetterTargets, error) {
	return readQuickly(ctx, m.Broker, m.core.DeadLetterTargets)
}

// AsClient implements operate.Changes, for an administrator.
func (m controlSubject) AsClient(ctx context.Context, _ string, _ bool) (context.Context, error) {
	return ctx, manage.MayChange(ctx)
}

// loginOfSend returns how an operator's send logs in to the broker. An operator with limits who
// names no user is admitted with its own name and groups. Call withdraw after the send.
func (m controlSubject) loginOfSend(ctx context.Context, user, password string,
) (options []client.Option, withdraw func(), err error) {
	limits := manage.LimitsOf(ctx)
	if limits == nil || user != "" {
		return []client.Option{client.WithLogin(user, password)}, func() {}, nil
	}
	clientID, secret := export.NewClientID(), rand.Text()
	onLoop, err := readLoop(context.WithoutCancel(ctx), m.Broker,
		func() func() { return m.core.AdmitOperator(clientID, secret, limits.Principal()) })
	return []client.Option{client.WithClientID(clientID), client.WithLogin(limits.User, secret)},
		func() { m.loop.Post(onLoop) }, err
}

// protection describes the broker for a management port. ctx ends the logins that wait for a
// directory.
func (s *Setup) protection(ctx context.Context) web.Protection {
	c := s.config.Broker()
	p := web.Protection{Mapped: c.Authorization != nil}
	switch {
	case !c.DemandsLogins():
	case c.JAAS != nil:
		open := func() *jaas.Authenticator { return settings.JAAS(ctx, c.JAAS) }
		p.Users = lazyRealm(sync.OnceValue(open))
	default:
		p.Users = fileUsers{s}
	}
	return p
}

// lazyRealm is a JAAS realm that opens no file and no connection before its first login.
type lazyRealm func() *jaas.Authenticator

// Authenticate implements access.Authenticator.
func (r lazyRealm) Authenticate(l access.Login) (message.Principal, error) {
	return r().Authenticate(l)
}

// IsToken implements access.TokenAuthenticator.
func (r lazyRealm) IsToken(l access.Login) bool { return r().IsToken(l) }

// fileUsers are the users of the simpleAuthenticationPlugin in the latest valid file. A slave has
// no core, and must know them too.
type fileUsers struct{ setup *Setup }

// Authenticate implements access.Authenticator.
func (u fileUsers) Authenticate(l access.Login) (message.Principal, error) {
	latest := cmp.Or(u.setup.reloaded.Load(), u.setup).config.Broker()
	users, err := settings.Authenticator(cmp.Or(latest.Auth, u.setup.config.Broker().Auth))
	if err != nil || l.UserName == "" { // the anonymous user is no login
		return message.Principal{}, access.InvalidLogin(l.UserName, err)
	}
	return users.Authenticate(l)
}
