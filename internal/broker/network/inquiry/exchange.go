package inquiry

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// CloseBridges closes the links of this broker's bridges to a peer, except those that the peer
// still uses. It returns how many it was not allowed to close.
type CloseBridges func(from network.Asker, inUse []message.ConnectionID) (left int)

// Deps are the parts of the core that the Exchange uses.
type Deps struct {
	Runtime  *core.Runtime
	Journal  *journal.Journal
	Dests    *dest.Registry
	Conns    *conn.Table
	Peers    *peers.Directory
	Ingress  *ingress.Ingress
	Channels *channels.Table
}

// Exchange asks, passes on and answers the questions of one broker.
type Exchange struct {
	rt       *core.Runtime
	journal  *journal.Journal
	dests    *dest.Registry
	conns    *conn.Table
	peers    *peers.Directory
	ingress  *ingress.Ingress
	channels *channels.Table

	closeBridges CloseBridges
	lastID       uint64
	overdue      int                         // answers that still wait for this broker's disk
	open         map[uint64]openInquiry      // this broker's questions that have no answer yet
	relayed      map[relayKey]*channels.Wait // other brokers' questions that this one has passed on
	forwards     map[uint64]*forwardsQuestion

	lastLinks map[message.BrokerID]lastLink
	kept      map[message.BrokerID]*keptIDs
	takers    map[*channels.Link]bool // the links whose peers take a copy of the ids
	transfers map[*channels.Link]*transfer

	lastSends      map[message.BrokerID]*lastSends
	lastSendsParts map[*channels.Link]*channels.Parts
}

// New returns an Exchange without open questions. closeBridges may be nil.
func New(d Deps, closeBridges CloseBridges) *Exchange {
	return &Exchange{
		rt:           d.Runtime,
		journal:      d.Journal,
		dests:        d.Dests,
		conns:        d.Conns,
		peers:        d.Peers,
		ingress:      d.Ingress,
		channels:     d.Channels,
		closeBridges: closeBridges,
		open:         map[uint64]openInquiry{},
		relayed:      map[relayKey]*channels.Wait{},
		forwards:     map[uint64]*forwardsQuestion{},
		lastLinks:    map[message.BrokerID]lastLink{},
		kept:         map[message.BrokerID]*keptIDs{},
		takers:       map[*channels.Link]bool{},
		transfers:    map[*channels.Link]*transfer{},

		lastSends:      map[message.BrokerID]*lastSends{},
		lastSendsParts: map[*channels.Link]*channels.Parts{},
	}
}

type openInquiry struct {
	link  *channels.Link
	flags int // that the answer must have
	wait  *channels.Wait
	done  func(answer network.Control, answered bool)
}

type relayKey struct {
	asker message.BrokerID
	id    uint64
}

// CanUse reports whether a link carries inquiries.
func CanUse(l *channels.Link) bool { return l.Trusted }

// linkTo returns the newest link to a neighbour that carries inquiries, or nil.
func (x *Exchange) linkTo(peer message.BrokerID) *channels.Link {
	if !x.channels.Has(peer) {
		return nil
	}
	for _, l := range slices.Backward(x.channels.All()) {
		if l.Peer == peer && CanUse(l) {
			return l
		}
	}
	return nil
}

func sendControl(l *channels.Link, c network.Control) {
	if !l.Closed {
		l.Out.Send(&message.ControlCommand{Command: c.Encode()})
	}
}

// Ask sends a question over a link. It calls done exactly once, in a later event. subject is as
// for channels.Link.Await.
func (x *Exchange) Ask(l *channels.Link, ask network.Control, subject string,
	done func(answer network.Control, answered bool)) {
	x.lastID++
	ask.Kind = network.Ask
	ask.ID = x.lastID
	ask.Via = []message.BrokerID{x.rt.ID}
	if l.Closed || !ask.Fits() {
		x.rt.Soon(func() { done(network.Control{}, false) })
		return
	}
	x.open[ask.ID] = openInquiry{link: l, flags: len(ask.Keys) + len(ask.Sends), done: done,
		wait: l.Await(subject, func() { x.endInquiry(ask.ID, network.Control{}) })}
	sendControl(l, ask)
}

func (x *Exchange) endInquiry(id uint64, answer network.Control) {
	if asked, ok := x.open[id]; ok {
		delete(x.open, id)
		asked.wait.Stop()
		asked.done(answer, len(answer.Known) == asked.flags)
	}
}

// Receive handles a question or an answer that has come over a channel.
func (x *Exchange) Receive(from *network.Channel, c network.Control) {
	l := x.channels.Find(from)
	if l == nil {
		return
	}
	l.NoteCommand()
	switch {
	case c.Kind == network.Ask:
		x.onQuestion(l, c)
	case c.Kind == network.Known && l.Trusted && c.Via[len(c.Via)-1] == x.rt.ID:
		x.onAnswer(l, c)
	}
}

func (x *Exchange) onAnswer(from *channels.Link, c network.Control) {
	c.Via = c.Via[:len(c.Via)-1]
	if len(c.Via) > 0 {
		x.endRelay(relayKey{c.Via[0], c.ID})
		if back := x.linkTo(c.Via[len(c.Via)-1]); back != nil {
			sendControl(back, c)
		}
		return
	}
	if asked, ok := x.open[c.ID]; ok && asked.link.Peer == from.Peer {
		x.endInquiry(c.ID, c)
	}
}

func (x *Exchange) onQuestion(from *channels.Link, ask network.Control) {
	answer := func(known []bool, seen bool) {
		sendControl(from, network.Control{Kind: network.Known, ID: ask.ID, Known: known, Seen: seen,
			Via: ask.Via})
	}
	switch {
	case !from.Trusted || ask.Via[len(ask.Via)-1] != from.Peer || !MayAsk(from, ask, access.Write):
		answer(nil, false)
	case ask.To != x.rt.ID:
		x.passOn(ask, func() { answer(nil, false) })
	case len(ask.Sends) > 0:
		x.answerInTime(ask, answer)
	default:
		x.closeLinksExcept(network.Asker{Peer: ask.Via[0], Ours: true}, nil)
		x.ingress.Known(ask.Via[0], ask.Keys, answer)
	}
}

// MayAsk reports whether a link has a permission to all destinations of a question.
func MayAsk(l *channels.Link, ask network.Control, perm access.Permission) bool {
	deniesKey := func(k network.InDoubtKey) bool { return !l.Permissions.Has(perm, k.Destination) }
	deniesSend := func(s network.ClientSend) bool { return !l.Permissions.Has(perm, s.Destination) }
	return !slices.ContainsFunc(ask.Keys, deniesKey) && !slices.ContainsFunc(ask.Sends, deniesSend)
}

// passOn sends another broker's question a step further. It calls fail if there is no way, or if
// the next broker does not answer. The asker sees only its own link, which is alive.
func (x *Exchange) passOn(ask network.Control, fail func()) {
	if len(ask.Keys) == 0 || len(ask.Via) == network.MaxInquiryHops {
		fail()
		return
	}
	next := x.linkTo(ask.To)
	if next == nil {
		next = x.RouteThrough(ask.To, ask.Keys[0].Destination, ask.Via)
	}
	ask.Via = append(ask.Via, x.rt.ID)
	if next == nil || !MayAsk(next, ask, access.Read) || !ask.Fits() {
		fail()
		return
	}
	key := relayKey{ask.Via[0], ask.ID}
	x.endRelay(key) // the asker may have restarted, and numbers its questions anew
	x.relayed[key] = next.Await("messages in doubt", func() {
		x.endRelay(key)
		fail()
	})
	sendControl(next, ask)
}

func (x *Exchange) endRelay(key relayKey) {
	if wait := x.relayed[key]; wait != nil {
		wait.Stop()
		delete(x.relayed, key)
	}
}

// RouteThrough returns the link of a queue's subscription whose path has a broker, or nil. It
// leaves out the links to some brokers.
func (x *Exchange) RouteThrough(broker message.BrokerID, queue message.Destination,
	except []message.BrokerID) *channels.Link {
	d := x.dests.Find(queue)
	if d == nil {
		return nil
	}
	for _, b := range d.Bridges {
		s := b.Subscription()
		if !slices.Contains(s.Info.BrokerPath, broker) || slices.Contains(except, s.Peer) {
			continue
		}
		if l := x.linkTo(s.Peer); l != nil {
			return l
		}
	}
	return nil
}
