package sessions

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// During an outage, a device may begin a second session on broker b, subscribe to a new filter
// there, and return to its session on a. Broker a knows nothing of b's session, and answers with
// Session Present, so the device does not repeat the filter. That filter is "missed". When b's
// preview arrives (preview.go), a does one of two things:
//
//   - If the client id is taken for one device, a takes the missed filters.
//   - Otherwise they may be a second device's. So a closes the connection, and answers the next
//     CONNECT without Session Present. The filters that the device then repeats move as usual.
//
// A connection is closed only once for each missed subscription. After that, every CONNACK asks the
// device until it has answered, even if the preview is late again.

// askPoll is how often a session checks whether its exchanges of QoS 2 have ended.
const askPoll = 100 * time.Millisecond

// question is the state of a connection whose CONNACK asks the device for a missed filter. The
// connection may drop before that CONNACK arrives, so only an answer advances Asked.
type question struct {
	isOpen    bool // the device has not answered yet
	hasSpoken bool // the device has sent a packet after its CONNECT
}

// lastAsked returns Asked. If that was not stored, the latest connection counts as asked.
func (l *lineage) lastAsked() roaming.ConnectTime { return cmp.Or(l.Asked, l.ConnectTime) }

// missedIn returns the subscriptions of a preview that this session lacks, and that were made after
// the device was last asked to subscribe here.
func (s *Device) missedIn(p *sessionState) []*Subscription {
	if s.predatesCleanStart(p) || !s.roams() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Subscriptions), func(sub *Subscription) bool {
		isNamedHere := s.subscriptions[sub.Filter] != nil || s.history.hasEnded(sub)
		return isNamedHere || sub.ConnectTime <= s.header.lastAsked()
	})
}

func (s *Device) hasMissed() bool {
	return slices.ContainsFunc(s.previews.all, func(p *sessionState) bool {
		return len(s.missedIn(p)) > 0
	})
}

// mustAsk reports whether a CONNACK should ask the device to subscribe, because of a missed filter.
func (s *Device) mustAsk() bool {
	return s.header.ClosedToAsk > s.header.lastAsked() || s.hasMissed()
}

// noteAnswer records that the device has reacted to the open question, if there is one.
func (s *Device) noteAnswer() {
	if s.question.isOpen {
		s.question = question{}
		s.header.Asked = s.header.ConnectTime
		s.save()
	}
}

// hearAskedDevice handles a packet during an open question. A device that is still active after
// subscribeTime wants no further filter. Time alone is no answer, as the connection may be dead.
func (s *Device) hearAskedDevice() {
	s.question.hasSpoken = true
	if s.t.rt.Mono()-s.since >= subscribeTime {
		s.noteAnswer()
	}
}

// endQuestion is called when the connection has closed. A DISCONNECT counts as an answer, or a
// device that connects only briefly and never subscribes would be asked at every connect.
func (s *Device) endQuestion(isLost bool) {
	if s.question.hasSpoken && !isLost && !s.t.rt.Stopping() {
		s.noteAnswer()
	}
	s.question = question{}
}

// hasNewlyMissed reports whether a filter is missed for which no connection has been closed yet.
func (s *Device) hasNewlyMissed() bool {
	isNew := func(sub *Subscription) bool { return sub.ConnectTime > s.header.ClosedToAsk }
	return slices.ContainsFunc(s.previews.all, func(p *sessionState) bool {
		return slices.ContainsFunc(s.missedIn(p), isNew)
	})
}

// isOwnPreview reports whether a preview is taken for a session of this device. A session that has
// moved may still have a twin, so the preview must also name one of the session's filters.
func (s *Device) isOwnPreview(p *sessionState) bool {
	isUnsubscribed := func(sub *Subscription) bool { return sub.ConnectTime < p.Ended[sub.Filter] }
	return s.header.hasMoved() &&
		(len(s.sharedWith(p)) > 0 || slices.ContainsFunc(s.Subscriptions(), isUnsubscribed))
}

// takeMissed adds the missed filters of a preview if they are this device's, and returns them.
func (s *Device) takeMissed(p *sessionState) (added []*Subscription) {
	if !s.isOwnPreview(p) {
		return nil
	}
	for _, earlier := range s.missedIn(p) {
		s.adopt(earlier)
		s.continuePrevious(earlier.Filter)
		added = append(added, s.subscriptions[earlier.Filter])
	}
	return added
}

// takeLatePreview handles a preview that arrives after the CONNACK.
func (s *Device) takeLatePreview(p *sessionState) {
	// New subscriptions need the permissions of a connection, and taking only the other filters would
	// divide the session. The next connect gets the preview again.
	if s.conn == nil && s.isOwnPreview(p) && len(s.missedIn(p)) > 0 {
		return
	}
	added := s.takeMissed(p)
	s.takeShared([]*sessionState{p})
	s.startAdded(added)
	s.askForMissed()
}

// askForMissed closes the connection if a filter is missed, so that the next CONNACK can ask the
// device to subscribe.
func (s *Device) askForMissed() {
	loop.Stop(&s.previews.asking)
	switch {
	case s.conn == nil || !s.isHere() || s.question.isOpen || !s.hasNewlyMissed():
	case s.PacketIDs.hasOpenQoS2(): // the next CONNACK would have to say Session Present
		s.previews.asking = s.t.rt.After(askPoll, s.askForMissed)
	default:
		s.header.ClosedToAsk = s.header.ConnectTime
		s.save()
		s.DropWill()
		s.conn.CloseFor(message.LinkStolen, "client "+s.header.ClientID+" must subscribe again,"+
			" because its client id has subscribed on another broker during an outage (followDevices)")
	}
}
