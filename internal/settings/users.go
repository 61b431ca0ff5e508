package settings

import (
	"hopwire/internal/broker"
	"hopwire/internal/config"
	"hopwire/internal/message"
	"hopwire/internal/security"
)

// Authorizer returns the authorizer for an authorizationPlugin, or nil if a is nil.
func Authorizer(a *config.Authorization) broker.Authorizer {
	if a == nil {
		return nil
	}
	m := &security.Map{Default: rightsOf(a.Default), Temp: rightsOf(a.Temp)}
	for _, e := range a.Entries {
		m.Entries = append(m.Entries, security.Entry{Destination: e.Destination,
			Rights: *rightsOf(&e.Rights)})
	}
	return m
}

func rightsOf(r *config.Rights) *security.Rights {
	if r == nil {
		return nil
	}
	return &security.Rights{Read: r.Read, Write: r.Write, Admin: r.Admin}
}

// LocalUser returns the user as which a networkConnector's bridges act on their own broker. That
// user's rights limit what crosses them. It returns nil if there is no authorization. An unknown
// user has only the rights that everybody has.
func LocalUser(n *config.Network, o broker.Options) *message.Principal {
	switch {
	case o.Authorizer == nil:
		return nil
	case o.Authenticator == nil:
		return &message.Principal{} // without authentication nobody has any right
	}
	p, err := o.Authenticator.Authenticate(n.UserName, n.Password)
	if err != nil {
		p = message.Principal{User: n.UserName}
	}
	return &p
}
