package config

import (
	"maps"
	"strconv"
	"time"

	"hopwire/internal/config/schema"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// LDAPPermissions is a cachedLDAPAuthorizationMap or an lDAPAuthorizationMap.
type LDAPPermissions struct {
	Pos        Pos
	Cached     bool
	Refresh    time.Duration  // 0: never
	TrustStore keystore.Files // as in JAAS

	attributes map[string]string
}

// Attributes returns every attribute of the element, in the form of ldap.PermissionsOptions.
func (l *LDAPPermissions) Attributes() map[string]string { return l.attributes }

// Where ActiveMQ waits for notifications or searches for each check, Hopwire polls.
const (
	defaultLDAPRefresh = 30 * time.Second
	minLDAPRefresh     = time.Second
)

func (b *builder) ldapPermissions(n *bean, jaas bool) *LDAPPermissions {
	l := &LDAPPermissions{Pos: n.pos, Cached: n.el.Name == "cachedLDAPAuthorizationMap",
		Refresh: defaultLDAPRefresh, TrustStore: b.sslProperties(n.pos),
		attributes: map[string]string{}}
	l.TrustStore.KeyStore, l.TrustStore.KeyStorePassword = "", ""
	for _, a := range n.el.Attributes {
		l.attributes[a.Name] = n.text(a.Name)
		if a.Type == schema.Bool {
			l.attributes[a.Name] = strconv.FormatBool(n.bool(a.Name))
		}
	}
	l.attributes["connectionPassword"] = n.raw("connectionPassword")
	if !l.Cached {
		return l
	}
	switch matches := b.groupClassMatches(n, jaas); {
	case !matches:
		l.attributes["groupClass"] = ""
	case n.text("groupClass") == userPrincipal:
		l.attributes["groupClass"] = "users"
	default:
		l.attributes["groupClass"] = "groups"
	}
	switch interval := n.int("refreshInterval"); {
	case n.bool("refreshDisabled"):
		l.Refresh = 0
	case interval != -1:
		l.Refresh = max(time.Duration(interval)*time.Millisecond, minLDAPRefresh)
	}
	return l
}

// sameSource reports whether two files take permissions from the same place. Either may be nil.
func (a *Authorization) sameSource(other *Authorization) bool {
	if a == nil || other == nil {
		return a == other
	}
	if a.LDAP == nil || other.LDAP == nil {
		return a.LDAP == other.LDAP
	}
	return maps.Equal(a.LDAP.attributes, other.LDAP.attributes)
}
