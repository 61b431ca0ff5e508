package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
	"hopwire/internal/persistence"
	"hopwire/internal/store/replicated/member"
	"hopwire/internal/web"
)

// This file lets a slave of a group pass operators' requests to its master; see control.Relay.

const askTheMaster = "run the command there, or give --url with its HTTP port"

// Relay implements control.Relayer.
func (x *slave) Relay() *control.Relay {
	if !x.setup.Replicated() {
		return nil
	}
	return &control.Relay{Dial: x.dialMaster}
}

// setDialer takes the member's port, which is opened again when the member rebuilds itself.
func (x *slave) setDialer(dial persistence.MemberDialer) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.dial = dial
}

// masterOf returns the address of the master if that is another member, or "". view may be nil.
func masterOf(view *member.Status) string {
	if view == nil || view.Master == view.Address {
		return ""
	}
	return view.Master
}

// lastAnswerTime is how long a slave still waits for the answers of a replaced master.
// A transfer takes a few milliseconds, so the news of it can overtake the answer to its request.
const lastAnswerTime = time.Second

// endRelays ends the requests to a master that is gone, after a time. Its machine may be silent, so
// that nothing else would end them. x.mu is held.
func (x *slave) endRelays(after time.Duration) {
	for c := range x.relayed {
		_ = c.SetDeadline(time.Now().Add(after)) // it may be closed already
	}
}

// relayedConn is a connection to the master that the slave knows of.
type relayedConn struct {
	net.Conn
	x *slave
}

// abort makes all reads and writes fail at once. Close might wait to send TLS's closing alert.
func (c *relayedConn) abort() { _ = c.SetDeadline(time.Unix(1, 0)) } // it may be closed already

// Close implements net.Conn.
func (c *relayedConn) Close() error {
	c.x.mu.Lock()
	delete(c.x.relayed, c)
	c.x.mu.Unlock()
	return c.Conn.Close()
}

func (x *slave) dialMaster(ctx context.Context) (net.Conn, error) {
	x.mu.Lock()
	view, line, dial := x.view, x.line, x.dial
	x.mu.Unlock()
	master := masterOf(view)
	if master == "" {
		return nil, message.Errorf(message.Unavailable, "%s", line)
	}
	cannotAsk := func(why, fix string) error {
		return message.Errorf(message.Unavailable, "this member is a slave, and the master is %s,"+
			" which it cannot ask: %s; %s", master, why, fix)
	}
	if version := versionOf(view, master); !answersSlaves(version) {
		return nil, cannotAsk("it runs version "+version, askTheMaster)
	}
	conn, err := dial.DialCommands(ctx, master)
	switch {
	case err != nil && ctx.Err() == nil && x.Presence().Group.Master != master:
		return x.dialMaster(ctx) // it has been replaced meanwhile, and has got no request
	case errors.Is(err, persistence.ErrNoToken):
		return nil, cannotAsk(err.Error(), "give them one, or "+askTheMaster)
	case err != nil:
		return nil, cannotAsk(err.Error(), "try again, or "+askTheMaster)
	}
	c := &relayedConn{conn, x}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.over || masterOf(x.view) != master {
		c.abort()
	} else {
		x.relayed[c] = struct{}{}
	}
	return c, nil
}

func versionOf(view *member.Status, address string) string {
	i := slices.IndexFunc(view.Members, func(m member.Info) bool { return m.Address == address })
	if i < 0 {
		return ""
	}
	return view.Members[i].Version
}

// answersSlaves is false for the releases that would refuse the connection, and log a warning.
func answersSlaves(version string) bool {
	return !strings.HasPrefix(version, "0.3.") && !strings.HasPrefix(version, "0.4.")
}

// forSlaves are a master's handlers for the requests of its slaves.
type forSlaves struct {
	socket, http http.Handler
}

// serveSlaves begins to answer the slaves' requests. The broker has started.
func (b *Broker) serveSlaves() {
	if b.isReplicated() {
		subject := controlSubject{b}
		b.forSlaves.Store(&forSlaves{socket: control.ForSlaves(subject),
			http: web.ForSlaves(b.group.Context(), subject, web.Options{Log: b.log})})
	}
}

// relayingMember is the key of the address of the slave that has relayed a request.
type relayingMember struct{}

// serveSlave answers a connection on which another member relays a request.
func (b *Broker) serveSlave(member string, c net.Conn) {
	control.ServeRelayed(c, member, func(w http.ResponseWriter, r *http.Request, from control.Origin) {
		r = r.WithContext(context.WithValue(r.Context(), relayingMember{}, member))
		switch handlers := b.forSlaves.Load(); {
		case r.URL.Path == control.ReportPath:
			b.serveReport(w, r, from)
		case handlers == nil:
			web.Refuse(w, r, message.Errorf(message.Unavailable, "the group is changing its master; try"+
				" again"))
		case from == control.FromSocket && strings.HasPrefix(r.URL.Path, allbrokers.Prefix):
			handlers.http.ServeHTTP(w, r)
		case from == control.FromSocket && r.URL.Path == control.HistoryFeedPath:
			b.serveHistoryFeed(w, r)
		case from == control.FromSocket:
			handlers.socket.ServeHTTP(w, r)
		case from != control.FromLogin && b.http != nil && b.http.plan.HasLogin():
			web.Refuse(w, r, message.Errorf(message.Denied, "the master's HTTP port needs a login, and"+
				" this member's has none; give all members the same HTTP options"))
		case from == control.FromLocal && r.Header.Get(allbrokers.LimitsHeader) == "" &&
			b.config.DemandsLogins() && len(b.options.HTTP.Hosts) == 0:
			// The slave has not asked for one of the broker's logins.
			handlers.http.ServeHTTP(w,
				r.WithContext(manage.WithLimits(r.Context(), &manage.OperatorLimits{Blind: true})))
		default:
			handlers.http.ServeHTTP(w, r)
		}
	})
}

// refusal says why a broker that waits answers no question about messages, and makes no change.
func (x *slave) refusal() error {
	p := x.Presence()
	x.mu.Lock()
	behindMaster := x.kind == manage.WaitsForMaster
	x.mu.Unlock()
	switch {
	case p.Group != nil:
		return message.Errorf(message.Unavailable, "%s", operate.SlaveRefusal(p))
	case behindMaster:
		return message.Errorf(message.Unavailable, "the broker has not started yet: %s; %s", p.Waits,
			operate.CannotAskMaster)
	}
	return message.Errorf(message.Unavailable, "the broker has not started yet: %s", p.Waits)
}
