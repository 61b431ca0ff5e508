package sessions

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
)

// PacketIDs has the unfinished exchanges of an MQTT session, in both directions.
type PacketIDs struct {
	s         *session
	received  map[uint16]string // by packet id: the user who sent the PUBLISH of QoS 2
	flights   map[uint16]*Flight
	lastID    uint16
	lastOrder uint64
}

// Flight is an in-flight delivery: a QoS 1 or 2 PUBLISH that the client has not fully acknowledged.
type Flight struct {
	ID       uint16 `json:"id"`
	QoS      uint8  `json:"qos"`
	Order    uint64 `json:"order"`
	Released bool   `json:"released,omitempty"` // PUBREC has arrived, and the message is consumed

	Filter     string            `json:"filter,omitempty"`
	Message    message.MessageID `json:"message,omitzero"`
	Expiration int64             `json:"expiration,omitempty"` // of the message
}

// HasReceived reports whether a QoS 2 PUBLISH with this packet id was accepted and its PUBREL has
// not arrived yet.
func (p *PacketIDs) HasReceived(id uint16) bool {
	_, ok := p.received[id]
	return ok
}

// Receive records the id of a PUBLISH of QoS 2, and reports whether it is new. It is meant for
// message.ConditionalSend.
func (p *PacketIDs) Receive(id uint16) bool {
	if p.HasReceived(id) {
		return false
	}
	if p.received == nil {
		p.received = map[uint16]string{}
	}
	p.received[id] = p.s.header.User
	if p.s.Stored() {
		p.s.t.journal.PutRecord(p.s.key+idKey(receivedKey, id), []byte(p.s.header.User), nil)
	}
	return true
}

// Reuse frees a packet id that another user has left unreleased. Call it for a PUBLISH without the
// DUP flag, which cannot be a repeat of that user's PUBLISH, but would be confirmed and dropped as
// a duplicate.
func (p *PacketIDs) Reuse(id uint16) {
	if user := p.received[id]; user != "" && user != p.s.header.User {
		p.Forget(id)
	}
}

// Forget handles a PUBREL by removing the packet id. The client may reuse the id as soon as it
// receives the PUBCOMP, so the PUBCOMP must wait for WhenStored.
func (p *PacketIDs) Forget(id uint16) {
	if p.HasReceived(id) {
		delete(p.received, id)
		p.s.delete(idKey(receivedKey, id))
	}
}

// Flights returns the unfinished deliveries in the order of their first transmission.
func (p *PacketIDs) Flights() []*Flight {
	return slices.SortedFunc(maps.Values(p.flights), func(a, b *Flight) int {
		return cmp.Compare(a.Order, b.Order)
	})
}

// InFlight reports whether an unfinished delivery has that packet id.
func (p *PacketIDs) InFlight(id uint16) bool { return p.flights[id] != nil }

// hasOpenQoS2 reports whether an exchange of QoS 2 is unfinished, in either direction.
func (p *PacketIDs) hasOpenQoS2() bool {
	isQoS2 := func(f *Flight) bool { return f.QoS == 2 }
	return len(p.received) > 0 || slices.ContainsFunc(p.Flights(), isQoS2)
}

// Begin assigns an unused packet id to a delivery; the caller must ensure that one exists. At QoS
// 2, the PUBLISH must wait for WhenStored.
func (p *PacketIDs) Begin(filter string, qos uint8, m *message.Message) *Flight {
	for p.lastID++; p.lastID == 0 || p.flights[p.lastID] != nil; {
		p.lastID++
	}
	f := &Flight{ID: p.lastID, QoS: qos, Order: p.lastOrder + 1, Filter: filter, Message: m.ID,
		Expiration: m.Expiration}
	p.addFlight(f)
	p.putFlight(f)
	return f
}

func (p *PacketIDs) addFlight(f *Flight) {
	if p.flights == nil {
		p.flights = map[uint16]*Flight{}
	}
	p.flights[f.ID] = f
	if f.Order > p.lastOrder {
		p.lastID, p.lastOrder = f.ID, f.Order
	}
}

func (p *PacketIDs) putFlight(f *Flight) {
	if f.QoS == 2 && p.s.Stored() {
		p.s.put(idKey(flightKey, f.ID), f)
	}
}

// Release handles a PUBREC. The caller must acknowledge the message in the same loop event, so that
// the release and the acknowledgement are stored together. The PUBREL must wait for WhenStored.
func (p *PacketIDs) Release(f *Flight) {
	*f = Flight{ID: f.ID, QoS: f.QoS, Order: f.Order, Released: true}
	p.putFlight(f)
}

// Finish frees the packet id of a delivery.
func (p *PacketIDs) Finish(f *Flight) {
	delete(p.flights, f.ID)
	if f.QoS == 2 {
		p.s.delete(idKey(flightKey, f.ID))
	}
}

func (p *PacketIDs) forgetReceived() {
	for _, id := range slices.Sorted(maps.Keys(p.received)) {
		p.Forget(id)
	}
}

func (p *PacketIDs) forgetAll() {
	p.forgetReceived()
	for _, f := range p.Flights() {
		p.Finish(f)
	}
}

func (p *PacketIDs) describe(st *sessionState) {
	st.Flights = p.Flights()[max(0, len(p.flights)-maxFlights):]
	st.Received = slices.Sorted(maps.Keys(p.received))
}

// replace takes the packet ids of another broker's session state in place of the session's own.
func (p *PacketIDs) replace(st *sessionState) {
	p.forgetAll()
	for _, f := range st.Flights {
		p.addFlight(f)
		p.putFlight(f)
	}
	for _, id := range st.Received {
		p.Receive(id)
	}
}

// reserve takes from a session state the packet ids that the next connection must release.
func (p *PacketIDs) reserve(st *sessionState) {
	for _, f := range st.Flights {
		// Until its PUBREL, the client would take another message with this id for a duplicate.
		unreleased := f.QoS == 2 && !st.isOwn() && !p.InFlight(f.ID)
		if unreleased && len(p.flights) < maxFlights {
			p.lastOrder++
			reserved := &Flight{ID: f.ID, QoS: f.QoS, Order: p.lastOrder}
			p.addFlight(reserved)
			p.Release(reserved)
		}
	}
}

// scatter makes the next packet id a random one. The client may have unreleased ids from a broker
// that cannot be reached, and would take a message with such an id for a duplicate. reserve
// protects those ids once that broker is back.
func (p *PacketIDs) scatter() { p.lastID = uint16(p.s.t.rt.Rand()) }

func (p *PacketIDs) restore(key string, value []byte) error {
	if strings.HasPrefix(key, flightKey) {
		f := &Flight{}
		if json.Unmarshal(value, f) != nil || f.ID == 0 {
			return errMalformed
		}
		p.addFlight(f)
		return nil
	}
	id, err := strconv.ParseUint(strings.TrimPrefix(key, receivedKey), 10, 16)
	if err != nil {
		return errMalformed
	}
	if p.received == nil {
		p.received = map[uint16]string{}
	}
	p.received[uint16(id)] = string(value)
	return nil
}

func idKey(kind string, id uint16) string { return kind + strconv.Itoa(int(id)) }
