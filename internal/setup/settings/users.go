package settings

import (
	"context"
	"crypto/tls"
	"path/filepath"

	"hopwire/internal/broker/access"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/security"
	"hopwire/internal/security/jaas"
	"hopwire/internal/security/ldap"
)

// Authorizer returns the authorizer for an authorizationPlugin.
func Authorizer(a *config.Authorization) *security.Map {
	m := &security.Map{Default: permissionsOf(a.Default), Temp: permissionsOf(a.Temp)}
	for _, e := range a.Entries {
		m.Entries = append(m.Entries, security.Entry{Destination: e.Destination,
			Permissions: *permissionsOf(&e.Permissions)})
	}
	return m
}

// LDAPPermissions returns the reader of the permissions in a directory. It does not connect.
func LDAPPermissions(l *config.LDAPPermissions) (*ldap.Permissions, error) {
	return ldap.NewPermissions(ldap.PermissionsOptions{Cached: l.Cached, Attributes: l.Attributes(),
		Refresh: l.Refresh, TLS: directoryTLS(l.TrustStore)})
}

func permissionsOf(r *config.Permissions) *security.Permissions {
	if r == nil {
		return nil
	}
	return &security.Permissions{Read: r.Read, Write: r.Write, Admin: r.Admin, OfUsers: r.OfUsers}
}

// Authenticator returns the authenticator for a simpleAuthenticationPlugin.
func Authenticator(a *config.SimpleAuth) (*security.Simple, error) {
	o := security.SimpleOptions{AnonymousAccessAllowed: a.Anonymous,
		AnonymousUser: a.AnonymousUser, AnonymousGroup: a.AnonymousGroup}
	for _, u := range a.Users {
		o.Users = append(o.Users, security.User{Name: u.Name, Password: u.Password,
			Groups: u.Groups})
	}
	return security.NewSimple(o)
}

// JAAS returns the authenticator for a JAAS plugin. Its waiting logins fail when ctx ends.
func JAAS(ctx context.Context, j *config.JAAS) *jaas.Authenticator {
	return jaas.New(ctx, jaas.Options{File: j.File, PasswordRealm: j.PasswordRealm,
		CertificateRealm: j.CertificateRealm, UsePrincipalName: j.UsePrincipalName,
		KarafUsers: filepath.Join(j.Properties()["activemq.conf"], "users.properties"),
		Properties: j.Properties(), Getenv: j.Getenv, ReadFile: config.ReadRegularFile,
		DirectoryTLS: directoryTLS(j.TrustStore)})
}

// directoryTLS reads the trust store anew for each connection, so that a renewed one needs no
// restart.
func directoryTLS(f keystore.Files) ldap.TLSConfig {
	return func(host string) (*tls.Config, error) {
		c, err := keystore.Open(f)
		if err != nil {
			return nil, err
		}
		return tlsconfig.DirectoryClient(c.Credentials(), host), nil
	}
}

// LocalUser returns the user as which a networkConnector's bridges act on their own broker, if that
// has an authorizationPlugin and no JAAS. users is nil without authentication. An unknown user has
// only the permissions that everybody has, and is outdated once the login would succeed.
func LocalUser(n *config.Network, users *security.Simple) *message.Principal {
	if users == nil {
		return &message.Principal{} // without authentication nobody has any permission
	}
	login := access.Login{UserName: n.UserName, Password: n.Password}
	p, err := users.Authenticate(login)
	if err != nil {
		p = message.Principal{User: n.UserName, Outdated: func() bool {
			_, err := users.Authenticate(login)
			return err == nil
		}}
	}
	if err != nil && n.UserName != "" { // the user may well have the permission that is refused
		p.NoGroups = "give the networkConnector a userName and password that its own broker accepts," +
			" and put a different login for the peer into remoteUserName and remotePassword"
	}
	return &p
}
