package discovery

import (
	"cmp"
	"context"
	"net"
	"os"
	"slices"
	"strings"
)

// Published is a publishedAddressPolicy: which address others are told of a listener.
type Published struct {
	Strategy     string            // IPADDRESS, HOSTNAME or FQDN; any other leaves the host
	Query        string            // options behind the address
	Hosts, Ports map[string]string // what is told instead of what the strategy gives
}

// URI is the address to tell. A host that stands for every address is the machine's name. With an
// error the strategy could not be followed, and the URI is what can be told without it.
func (p Published) URI(ctx context.Context, r *net.Resolver, scheme, host, port string,
) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if net.ParseIP(host).IsUnspecified() {
		if name, err := os.Hostname(); err == nil {
			host = name
		}
	}
	found, err := p.host(ctx, r, host)
	host = cmp.Or(found, host)
	uri := scheme + "://" + net.JoinHostPort(cmp.Or(p.Hosts[host], host), cmp.Or(p.Ports[port], port))
	if p.Query != "" {
		uri += "?" + p.Query
	}
	return uri, err
}

func (p Published) host(ctx context.Context, r *net.Resolver, host string) (string, error) {
	named := p.Strategy == "FQDN" || p.Strategy == "HOSTNAME" && net.ParseIP(host) != nil
	if !named && p.Strategy != "IPADDRESS" {
		return host, nil
	}
	ips, err := r.LookupIP(ctx, "ip", host)
	if err != nil {
		return "", err
	}
	ip := ips[max(0, slices.IndexFunc(ips, func(ip net.IP) bool { return ip.To4() != nil }))].String()
	if !named {
		return ip, nil
	}
	names, err := r.LookupAddr(ctx, ip)
	if len(names) == 0 {
		return "", err
	}
	return strings.TrimSuffix(names[0], "."), nil
}
