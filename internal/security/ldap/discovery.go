package ldap

import (
	"context"
	"net"
	"strconv"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"
)

// domainOf returns the DNS domain of a DN by the rule of Java's LDAP provider: the dc components at
// its end. "ou=people,dc=example,dc=com" gives "example.com". It returns "" if there are none.
func domainOf(dn string) string {
	parsed, err := goldap.ParseDN(dn)
	if err != nil {
		return ""
	}
	var labels []string
	for _, rdn := range parsed.RDNs {
		if len(rdn.Attributes) == 1 && strings.EqualFold(rdn.Attributes[0].Type, "dc") {
			labels = append(labels, rdn.Attributes[0].Value)
		} else {
			labels = nil
		}
	}
	return strings.Join(labels, ".")
}

// srvLookup is net.Resolver.LookupSRV.
type srvLookup func(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)

// locate returns the servers that one URL stands for, in the order in which to try them.
func (d *Directory) locate(ctx context.Context, s server) []server {
	if s.domain == "" {
		return []server{s}
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	// The resolver sorts the records by priority, and shuffles those of one priority by their weights.
	_, records, _ := d.lookupSRV(ctx, "ldap", "tcp", s.domain) // with an error, s.host remains
	var found []server
	for _, r := range records {
		located := s
		located.host = strings.TrimSuffix(r.Target, ".")
		located.port = strconv.Itoa(int(r.Port))
		found = append(found, located)
	}
	if len(found) == 0 {
		return []server{s}
	}
	return found
}
