package discovery

import (
	"cmp"
	"context"
	"net"
	"os"
	"slices"
	"strings"
)

// Published is a publishedAddressPolicy. It determines the address under which a listener is
// advertised.
type Published struct {
	Strategy     string            // IPADDRESS, HOSTNAME or FQDN; any other keeps the host
	Query        string            // options to append
	Hosts, Ports map[string]string // replacements for the strategy's result
}

// URI returns the address to advertise. A wildcard host becomes the machine's name. If the strategy
// fails, URI returns the error and the address without the strategy.
func (p Published) URI(ctx context.Context, r *net.Resolver, scheme, host, port string,
) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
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
