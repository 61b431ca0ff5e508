package sessions

import (
	"hash/fnv"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

// unkeptGeneration is the number of client ids that unkeptSessions remembers at least.
const unkeptGeneration = 16_384

// unkeptSessions has the hashes of the latest client ids that lost subscriptions because of
// Request.LacksExpiry. Libraries with random ids connect in that way on purpose, so it is a mistake
// only if the id returns.
type unkeptSessions struct{ newer, older map[uint64]bool }

func hashOfID(clientID string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(clientID)) // it never fails
	return h.Sum64()
}

func (u *unkeptSessions) add(clientID string) {
	if u.newer == nil || len(u.newer) == unkeptGeneration {
		u.older = u.newer
		u.newer = map[uint64]bool{}
	}
	u.newer[hashOfID(clientID)] = true
}

// take forgets a client id, and reports whether it was there.
func (u *unkeptSessions) take(clientID string) bool {
	key := hashOfID(clientID)
	found := u.newer[key] || u.older[key]
	delete(u.newer, key)
	delete(u.older, key)
	return found
}

// reportUnkept logs and counts that a client has returned for a session that was not kept.
func (t *Devices) reportUnkept(c *conn.Conn) {
	const cause = "its CONNECT has no session expiry interval, so its subscriptions ended with its" +
		" last connection"
	reason := message.SessionNotKept
	t.rt.Report(event.Event{Kind: event.ConsumerWarning, Reason: reason, Of: c.ClientID,
		Text: "MQTT 5 client " + c.ClientID + ": " + cause + "; " + reason.Releases()})
	c.Fail(failure.Failure{Reason: reason, Text: cause})
}
