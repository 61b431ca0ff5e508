package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/netio/transport"
)

const (
	// redialPause is the time between the starts of two attempts to connect. It is refusedPause after
	// a refusal, which only a restart can end.
	redialPause  = 100 * time.Millisecond
	refusedPause = time.Second
	// The limits of the queues. Raft has up to 16 MiB of entries on their way to one member.
	smallQueueBytes = 1 << 20
	bulkQueueBytes  = 32 << 20
	// probeLinger is for how long after the last probe its lane is dialed. A member that runs an older
	// version is sent no probes, and would log each attempt.
	probeLinger = 5 * time.Second
	// headerBytes is the size of a packet's length.
	headerBytes = 4
)

// link is the sending side towards one member.
type link struct {
	small, bulk, probe lane
	stop               context.CancelFunc
	used               bool // guarded by the network's lock
}

// lane is one of the connections of a link.
type lane struct {
	outbox atomic.Pointer[outbox] // nil while there is no connection
	fault  atomic.Pointer[string] // of the last attempt; nil if that has succeeded
	// invited means that the member has connected to this one since the last attempt.
	invited atomic.Bool
	// lastProbe is nil until a probe is sent on the lane.
	lastProbe atomic.Pointer[time.Time]
}

func (l *lane) send(packet []byte) {
	if out := l.outbox.Load(); out != nil && len(packet) <= maxPacketBytes {
		out.send(packet)
	}
}

func (l *lane) hasRecentProbe() bool {
	last := l.lastProbe.Load()
	return last != nil && time.Since(*last) < probeLinger
}

// startLink connects the lanes, so that the first write of a new master finds its connection.
func (n *network) startLink(to string) *link {
	ctx, cancel := context.WithCancel(n.group.Context())
	l := &link{stop: cancel}
	lanes := map[kind]*lane{smallKind: &l.small, bulkKind: &l.bulk, probeKind: &l.probe}
	for k, way := range lanes {
		n.group.Go("connection to a member", func(context.Context) error {
			n.keepConnected(ctx, to, k, way)
			return nil
		})
	}
	return l
}

// noteAlive ends the pause between the lookups of a member that has connected to this one. A member
// that starts must hear the others before it takes part in an election.
func (n *network) noteAlive(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.links[address]; l != nil {
		l.small.invited.Store(true)
		l.bulk.invited.Store(true)
		l.probe.invited.Store(true)
	}
}

func (n *network) keepConnected(ctx context.Context, to string, k kind, way *lane) {
	redial := redialer{member: to}
	for next := time.Now(); rungroup.Sleep(ctx, time.Until(next)) == nil; {
		next = time.Now().Add(redialPause)
		if k == probeKind && !way.hasRecentProbe() {
			continue
		}
		if way.invited.Swap(false) {
			redial.lookupAt = time.Time{}
		}
		address := redial.next(time.Now())
		if address == "" {
			continue
		}
		c, err := n.connect(ctx, to, address, k)
		if err != nil {
			if address == to { // at its last address the member may only be missing because it has moved
				way.fault.Store(new(err.Error()))
			}
			if _, refused := errors.AsType[refusal](err); refused {
				next = time.Now().Add(refusedPause)
				redial.known = ""
			}
			continue
		}
		redial.connected(c.RemoteAddr().String())
		out := newOutbox(c, k, n.group)
		way.outbox.Store(out)
		way.fault.Store(nil)
		release := closeWith(ctx, c)
		c.Watch(silence, 0, func() { out.send(nil) }, out.Ended)
		_, _ = io.Copy(io.Discard, c) // the next attempt finds out what is wrong
		way.outbox.Store(nil)
		release()
		c.Close()
	}
}

// outbox has the packets that wait for one connection. They are lost with it, so that no old report
// arrives after a member has come back.
type outbox struct {
	conn   *transport.Conn
	writer *transport.Writer

	mu         sync.Mutex
	packets    [][]byte
	room       int    // in bytes
	sent, lost uint32 // the connection's segments at the last call of newSegments
}

func newOutbox(c *transport.Conn, k kind, group *rungroup.Group) *outbox {
	o := &outbox{conn: c, room: smallQueueBytes}
	if k == bulkKind {
		o.room = bulkQueueBytes
	}
	o.writer = transport.NewWriter(c, o, group)
	o.writer.Start(nil)
	return o
}

// send writes a packet at once if the socket takes it, which saves the wake-up of a writer.
func (o *outbox) send(packet []byte) {
	o.mu.Lock()
	fits := headerBytes+len(packet) <= o.room
	if fits {
		o.packets, o.room = append(o.packets, packet), o.room-headerBytes-len(packet)
	}
	o.mu.Unlock()
	if fits {
		o.writer.Flush()
	}
}

// newSegments returns by how much the connection's Segments have changed since the previous call.
func (o *outbox) newSegments() (sent, lost int) {
	allSent, allLost := o.conn.Segments()
	if allSent == 0 {
		return 0, 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	sent = int(allSent - o.sent)
	lost = int(int32(allLost - o.lost))
	o.sent = allSent
	o.lost = allLost
	return sent, lost
}

// Fill implements transport.Source.
func (o *outbox) Fill(b []byte, limit int) (full []byte, more bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	taken := 0
	for ; taken < len(o.packets) && limit > 0; taken++ {
		p := o.packets[taken]
		b = binary.BigEndian.AppendUint32(b, uint32(len(p)))
		if len(p) >= transport.ApartBytes {
			o.writer.Apart(len(b), p)
		} else {
			b = append(b, p...)
		}
		limit, o.room = limit-headerBytes-len(p), o.room+headerBytes+len(p)
	}
	o.packets = slices.Delete(o.packets, 0, taken)
	return b, len(o.packets) > 0, nil
}

// Ended implements transport.Source.
func (o *outbox) Ended(error) { o.conn.Close() }
