package settings

import (
	"hopwire/internal/broker"
	"hopwire/internal/config"
	"hopwire/internal/message"
	"hopwire/internal/security"
)

// Authorizer is the broker's for an authorizationPlugin; nil without one.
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

// LocalUser is who a networkConnector's bridges are at their own broker, whose rights bound what
// crosses them; nil where there is no authorization. One that the broker does not know has no right
// that is not everybody's.
func LocalUser(n *config.Network, o broker.Options) *message.Principal {
	switch {
	case o.Authorizer == nil:
		return nil
	case o.Authenticator == nil:
		return &message.Principal{} // nobody is known, and nobody has a right
	}
	p, err := o.Authenticator.Authenticate(n.UserName, n.Password)
	if err != nil {
		p = message.Principal{User: n.UserName}
	}
	return &p
}
