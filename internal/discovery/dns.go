package discovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// lookupTime bounds one question to the DNS.
const lookupTime = 10 * time.Second

// DNS finds brokers behind one name, as that of a headless service of Kubernetes.
type DNS struct {
	Name     string
	Port     string        // of each A and AAAA record; "" asks for SRV records, which have their own
	Interval time.Duration // between two questions; more than 0
	Resolver *net.Resolver // nil is the system's
}

// Watch implements Agent. A name that does not exist has no brokers; while the DNS fails, those of
// its last answer stay.
func (d DNS) Watch(ctx context.Context, tell func(View)) {
	var v View
	tell = changes(tell)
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
			v.Peers, v.Trouble = peers, ""
		case notFound(err):
			v.Peers, v.Trouble = nil, "the DNS has no record of "+d.Name
		default:
			v.Peers, v.Trouble = peers, err.Error()
		}
		tell(v)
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
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if d.Port == "" {
		var records []*net.SRV
		_, records, err = resolver.LookupSRV(ctx, "", "", d.Name)
		for _, r := range records {
			if host := strings.TrimSuffix(r.Target, "."); host != "" { // "." says: no such service
				peers = append(peers, "tcp://"+net.JoinHostPort(host, strconv.Itoa(int(r.Port))))
			}
		}
	} else {
		var hosts []string
		hosts, err = resolver.LookupHost(ctx, d.Name)
		for _, host := range hosts {
			peers = append(peers, "tcp://"+net.JoinHostPort(host, d.Port))
		}
	}
	slices.Sort(peers)
	return slices.Compact(peers), err
}
