package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// lookupTimeout limits one DNS lookup.
const lookupTimeout = 10 * time.Second

// DNS finds the brokers behind one name, such as a headless service in Kubernetes.
type DNS struct {
	Name     string
	Port     string        // for A and AAAA records; "" looks up SRV records, which have ports
	Scheme   string        // of the addresses; "" is tcp
	Interval time.Duration // between lookups; must be positive
	Resolver *net.Resolver // nil is the system's
}

// Watch implements Agent. A name that does not exist has no brokers. While the DNS fails, the
// brokers of its last answer are kept.
func (d DNS) Watch(ctx context.Context, report func(View)) {
	var v View
	report = onlyChanges(report)
	every(ctx, d.Interval, func() {
		peers, err := d.lookup(ctx, true)
		if err != nil && !notFound(err) {
			// Some queries may have been answered. They add peers, but cannot show that one is gone.
			some, _ := d.lookup(ctx, false)
			peers = slices.Compact(slices.Sorted(slices.Values(append(some, v.Peers...))))
		}
		if ctx.Err() != nil {
			return
		}
		if len(peers) > MaxPeers {
			v.refuse(fmt.Sprintf("%s has %d addresses; only the first %d are used", d.Name, len(peers),
				MaxPeers))
			peers = peers[:MaxPeers]
		}
		switch {
		case err == nil:
			v.Peers, v.Failure = peers, ""
		case notFound(err):
			v.Peers, v.Failure = nil, "the DNS has no record of "+d.Name
		default:
			v.Peers, v.Failure = peers, err.Error()
		}
		report(v)
	})
}

func notFound(err error) bool {
	e, ok := errors.AsType[*net.DNSError](err)
	return ok && e.IsNotFound
}

// lookup asks for the peers. One lookup is several queries: A and AAAA, for each name of the search
// list. With strict, a query that fails makes the lookup fail. Without it, the resolver hides that
// failure behind the "no such name" of another query.
func (d DNS) lookup(ctx context.Context, strict bool) (peers []string, err error) {
	resolver := &net.Resolver{StrictErrors: strict}
	if d.Resolver != nil {
		resolver.PreferGo, resolver.Dial = d.Resolver.PreferGo, d.Resolver.Dial
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	scheme := cmp.Or(d.Scheme, "tcp") + "://"
	if d.Port == "" {
		var records []*net.SRV
		_, records, err = resolver.LookupSRV(ctx, "", "", d.Name)
		for _, r := range records {
			if host := strings.TrimSuffix(r.Target, "."); host != "" { // "." means no such service
				peers = append(peers, scheme+net.JoinHostPort(host, strconv.Itoa(int(r.Port))))
			}
		}
	} else {
		var hosts []string
		hosts, err = resolver.LookupHost(ctx, d.Name)
		for _, host := range hosts {
			peers = append(peers, scheme+net.JoinHostPort(host, d.Port))
		}
	}
	slices.Sort(peers)
	return slices.Compact(peers), err
}
