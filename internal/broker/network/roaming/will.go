package roaming

import (
	"fmt"

	"hopwire/internal/domain/message"
)

// A broker that is cut off publishes the will of a device that has connected elsewhere meanwhile.
// So a will is marked with its connection, and a broker that knows a later connection drops the
// will if a peer forwards it. A message that a client publishes to its own will's topic is marked
// too, because after a partition that message can arrive before the claim.

const (
	// The session numbers in the ids of wills and of other messages to a will's topic. Only such
	// messages are searched for markProperty.
	willSession   = -2
	statusSession = -3

	markProperty = "ActiveMQ.MQTT.Connection"
	markFormat   = "%x-%x" // the hash of client id and login, and the connect time
)

// connect is the latest known connection of a client id and login.
type connect struct {
	at   ConnectTime
	will uint64
}

// WillTopic returns the value of Claim.Will for a will message.
func WillTopic(m *message.Message) uint64 { return hashOf(m.Destination.Name) }

func (w *Network) remember(c *Claim) {
	key := hashOf(c.ClientID, c.Login)
	if known, _ := w.latest.get(key); c.ConnectTime > known.at {
		w.latest.put(key, connect{c.ConnectTime, c.Will})
	}
}

// Mark records the connection of a claim in a will, or in another message for the will's topic. The
// message must not be shared.
func Mark(m *message.Message, of Claim, isWill bool) {
	mark := fmt.Sprintf(markFormat, hashOf(of.ClientID, of.Login), of.ConnectTime)
	if m.SetProperties(message.Property{Name: markProperty, Value: mark}) != nil {
		return
	}
	m.ID.Producer.Session = statusSession
	if isWill {
		m.ID.Producer.Session = willSession
	}
}

// IsMarked reports whether Mark has recorded a connection in a message.
func IsMarked(m *message.Message) bool {
	return m.ID.Producer.Session == willSession || m.ID.Producer.Session == statusSession
}

// AdmitsFrom reports whether a peer's message is not a stale will. If the message comes over a link
// without followDevices, it removes the connection that Mark has recorded.
func (w *Network) AdmitsFrom(peer message.BrokerID, m *message.Message) bool {
	if IsMarked(m) && !w.IsNeighbour(peer) {
		Unmark(m)
	}
	return !w.IsStaleWill(m)
}

// Unmark removes the connection that Mark records, from a message whose sender may have forged it.
func Unmark(m *message.Message) {
	if IsMarked(m) {
		_ = m.RemoveProperty(markProperty) // if the properties are malformed, nobody can read it either
	}
}

// IsStaleWill reports whether a message is the will of a client that has connected again since. A
// later connection with a will for another topic may be another device's, and does not count.
func (w *Network) IsStaleWill(m *message.Message) bool {
	if !IsMarked(m) {
		return false
	}
	value, _ := m.Property(markProperty)
	mark, _ := value.(string)
	var key uint64
	var at ConnectTime
	_, err := fmt.Sscanf(mark, markFormat, &key, &at)
	if err != nil {
		return false
	}
	latest, _ := w.latest.get(key)
	if at > latest.at {
		w.latest.put(key, connect{at, WillTopic(m)})
	}
	sameDevice := latest.will == 0 || latest.will == WillTopic(m)
	return m.ID.Producer.Session == willSession && latest.at > at && sameDevice
}

// answerWillQuestion answers AskForSuccessor if this broker has heard of a later connection. That
// connection's session may have ended, or its broker may be beyond the query's TTL.
func (w *Network) answerWillQuestion(x *command) {
	c := x.Claim
	if c.State != Left || !x.Echo {
		return
	}
	if latest, _ := w.latest.get(hashOf(c.ClientID, c.Login)); latest.at > c.ConnectTime {
		w.Answer(x.route(), Claim{ClientID: c.ClientID, Login: c.Login, State: Left,
			ConnectTime: latest.at, Will: latest.will})
	}
}

// AskForSuccessor asks the other brokers for a later connection than that of a claim, and calls
// done when IsStaleWill knows their answers. The query does not move or end any session.
func (w *Network) AskForSuccessor(c Claim, done func()) {
	c.State = Left
	if !w.Flood(c, func(bool) { done() }) {
		done()
	}
}
