package ingress

import (
	"fmt"
	"maps"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// Skew is a series of messages that have arrived at one destination long expired.
type Skew struct {
	Count       int64
	First, Last time.Duration // monotonic
	// The other fields describe the last of them.
	Sender   string
	FromPeer bool
	Behind   time.Duration // its apparent age
}

const (
	// SkewMemory is the silence after which a Skew has ended.
	SkewMemory = 15 * time.Minute
	// maxSkews limits the destinations that have one, because senders choose the names.
	maxSkews = 1000
)

// Fix returns what to do about the skew.
func (k *Skew) Fix() string {
	plugin := "<timeStampingBrokerPlugin/>"
	if k.FromPeer {
		plugin = `<timeStampingBrokerPlugin processNetworkMessages="true"/>`
	}
	return "synchronize the clocks with NTP, or add " + plugin
}

// SkewAt returns the latest series of a destination, or nil. It may have ended.
func (in *Ingress) SkewAt(name message.Destination) *Skew { return in.skews[name] }

// warnOfClockSkew counts a message that arrives long expired, and logs it once per producer.
func (in *Ingress) warnOfClockSkew(s *Send) {
	in.rt.Count(message.ClockSkew)
	name := dest.First(s.Name)
	k := in.recordSkew(name, s)
	if p := s.producer; p != nil {
		if p.warnedOfSkew {
			return
		}
		p.warnedOfSkew = true
	}
	who := "producer " + s.Message.ID.Producer.String()
	if s.Peer != nil {
		who = k.Sender
	}
	in.rt.Emit(event.Event{Kind: event.SendWarning, Reason: message.ClockSkew, Dest: name, Of: who,
		Text: fmt.Sprintf("%s sends messages that have already expired: its clock is about %d s"+
			" behind, unless the messages were in transit that long; %s", who, k.Behind/time.Second,
			k.Fix())})
}

func (in *Ingress) recordSkew(name message.Destination, s *Send) *Skew {
	now := in.rt.Mono()
	hasEnded := func(_ message.Destination, k *Skew) bool { return now-k.Last > SkewMemory }
	k := in.skews[name]
	if k == nil || hasEnded(name, k) {
		k = &Skew{First: now}
		if len(in.skews) >= maxSkews {
			maps.DeleteFunc(in.skews, hasEnded)
		}
		if len(in.skews) < maxSkews {
			in.skews[name] = k
		}
	}
	k.Count++
	k.Last = now
	k.Behind = time.Duration(in.rt.Wall()-s.Message.Timestamp) * time.Millisecond
	k.FromPeer = s.Peer != nil
	if k.FromPeer {
		k.Sender = "peer " + s.Peer.Name
	} else if s.Conn != nil {
		k.Sender = "client " + s.Conn.ClientID + " at " + s.Conn.Remote.Address
	}
	return k
}
