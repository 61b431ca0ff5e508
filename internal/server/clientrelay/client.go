package clientrelay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
)

// This file takes one client from a slave's port to a broker.

// redialPause is the time between two attempts to reach the same master.
const redialPause = 100 * time.Millisecond

var (
	errNoMaster   = errors.New("the group has no master")
	errNotServing = errors.New("the master is starting, stopping or busy")
	errNoFiles    = errors.New("the remaining open files are reserved for the store, and each" +
		" relayed client needs two; raise their limit (ulimit -n, LimitNOFILE)")
)

// accept takes a client of a connector, and does not block.
func (s *Slave) accept(key string, client *transport.Conn) {
	if own := s.route.Load().fronts[key]; own != nil {
		own.Serve(client)
		return
	}
	started := s.group.Go("client of a slave", func(context.Context) error {
		if !s.place(key, client) {
			client.Close()
		}
		return nil
	})
	if !started {
		client.Close()
	}
}

// place offers a client to each master in turn, and reports whether one has taken it.
func (s *Slave) place(key string, client *transport.Conn) (taken bool) {
	timeout := cmp.Or(client.Options().ConnectionTimeout, transport.DefaultConnectionTimeout)
	deadline := time.Now().Add(timeout)
	for s.group.Context().Err() == nil {
		r := s.route.Load()
		if own := r.fronts[key]; own != nil {
			own.Serve(client)
			return true
		}
		if r.refuses || r.fronts != nil {
			return false
		}
		ctx, cancel := context.WithDeadline(r.ctx, deadline)
		in := introductionOf(key, client)
		master, err := s.offer(ctx, r, in)
		cancel()
		switch {
		case master != nil:
			transport.Splice(r.ctx, s.group, client, master, s.spliced.add(in.key(), client))
			return true
		case err == nil:
			return false
		case !time.Now().Before(deadline):
			s.warnings.notRelayed(r.master, fmt.Errorf("it has waited for %s (connectionTimeout): %w",
				timeout, err))
			return false
		}
	}
	return false
}

// offer introduces a client to the master of a route until that has decided. It returns the
// connection, or nil if the client is refused. An error means that ctx has ended first.
func (s *Slave) offer(ctx context.Context, r *route, in *introduction) (*transport.Conn, error) {
	if r.master == "" {
		<-ctx.Done()
		return nil, errNoMaster
	}
	// The place is kept during the pauses, so that a crowd does not redial a dead master all at once.
	select {
	case r.dials <- struct{}{}:
		defer func() { <-r.dials }()
	case <-ctx.Done():
		return nil, errNotServing
	}
	for {
		master, err := s.introduce(ctx, r.master, in)
		if err == nil || rungroup.Sleep(ctx, redialPause) != nil {
			return master, err
		}
	}
}

// introduce is one attempt of offer. An error means that another attempt may succeed.
func (s *Slave) introduce(ctx context.Context, master string, in *introduction,
) (*transport.Conn, error) {
	c, err := s.opts.Dial(ctx, master, in.TLS)
	if err != nil {
		return nil, err
	}
	if c.UsesReservedFile() {
		c.Close()
		s.warnings.notRelayed(master, errNoFiles)
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, introductionTimeout)
	defer cancel()
	unwatch := context.AfterFunc(ctx, func() { c.Close() })
	answer, err := in.exchange(c)
	switch inTime := unwatch(); {
	case !inTime, answer == tryAgain:
		err = errNotServing
	case answer == admitted:
		return c, nil
	case answer == noConnector:
		s.warnings.notRelayed(master, fmt.Errorf("the master has no open connector %s; give the"+
			" connectors of all members the same names and schemes", in.Connector))
	}
	c.Close()
	return nil, err
}

// reportFailure passes a failed TLS handshake to the master, which has the log of such failures and
// the finding about hosts that keep failing. The slave logs it if the master cannot be told now.
func (s *Slave) reportFailure(key, remote string, f *tlsconfig.Failure) {
	r := s.route.Load()
	if own := r.fronts[key]; own != nil {
		own.HandshakeFailed(remote, f)
		return
	}
	select {
	case r.dials <- struct{}{}: // it is nil without a master
		defer func() { <-r.dials }()
		in := &introduction{Connector: key, Failure: fmt.Sprintf("%.2000s", f.Reason)}
		in.Address, _ = netip.ParseAddrPort(strings.TrimPrefix(remote, "tcp://")) // it is one
		if _, err := s.introduce(r.ctx, r.master, in); err == nil {
			return
		}
	default:
	}
	s.warnings.notRelayed(r.master, fmt.Errorf("the TLS handshake of %s failed: %s", remote, f.Reason))
}
