package sessions

// A broker that stops cleanly still hands its subscriptions over while its bridges run. Otherwise
// the subscriber of each rolling restart would get its backlog late, and other messages twice.

// takesNoPart reports whether the broker is stopping, and its sessions no longer move.
func (t *Table) takesNoPart() bool {
	return t.rt.Stopping() && (t.evacuated == nil || !t.rt.Evacuating())
}

// BeginEvacuation notes the subscriptions that a stopping broker should wait for.
func (x *Subscribers) BeginEvacuation() {
	x.t.evacuated = map[*Session]bool{}
	if x.t.network.Neighbours() == 0 {
		return
	}
	for _, s := range x.t.byClientID {
		willMove := s.conn != nil && s.conn.FailsOver()
		if willMove || (s.header.left() && s.departure.pull != nil) {
			x.t.evacuated[s] = true
		}
	}
}

// IsHandingOver reports whether a successor still waits for this broker's messages. With
// awaitsClaims, so does a subscriber that is expected to fail over.
func (x *Subscribers) IsHandingOver(awaitsClaims bool) bool {
	for s := range x.t.evacuated {
		switch d := s.departure; {
		case x.t.byClientID[s.header.ClientID] != s:
		case d == nil:
			if awaitsClaims {
				return true
			}
		case d.pull == nil || !d.pull.All:
			return true
		}
	}
	return false
}
