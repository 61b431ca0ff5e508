package sessions

import (
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/network/roaming"
)

// A device on a bad network may abandon a CONNECT that waits here, and connect to another broker.
// The waiting CONNECT must then be refused. If it outbid its successor, it would close the device's
// live connection, and its will would report the device as offline.

// rivalConnect is the latest connect on another broker that a session has heard of.
type rivalConnect struct {
	time  roaming.ConnectTime
	heard time.Duration // monotonic
}

// noteRival is called for each claim of another broker.
func (t *Devices) noteRival(c *roaming.Claim) {
	s := asDevice(t.byClientID[c.ClientID])
	if s != nil && c.State == roaming.Connecting && c.Login == s.header.Login &&
		c.ConnectTime > s.rival.time {
		s.rival = rivalConnect{time: c.ConnectTime, heard: t.rt.Mono()}
	}
}

// wasOvertaken reports whether the device has connected to another broker while the login of c was
// waiting. A claim that arrived meanwhile may also be that of an earlier connect, so its connect
// time must be later too.
func (s *Device) wasOvertaken(c *conn.Conn) bool {
	rt := s.t.rt
	asked := s.t.network.ConnectTimeAt(rt.Wall() - (rt.Mono() - c.Asked).Milliseconds())
	return c.Principal.User == s.header.Login && s.rival.heard > c.Asked && s.rival.time > asked
}

// hasOvertaken reports whether another broker has opened an MQTT connection while a claim of this
// broker was waiting. An age needs no common clock, so an older connection on a broker whose clock
// is ahead is still outbid.
func (t *table) hasOvertaken(c *roaming.Claim, waiting *claim) bool {
	return t.isMQTT() && c.State == roaming.Connected && c.Age < t.rt.Mono()-waiting.conn.Asked
}
