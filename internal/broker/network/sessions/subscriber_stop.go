package sessions

// A broker that stops cleanly still hands its subscriptions over while its bridges run. Otherwise
// the subscriber of each rolling restart would get its backlog late, and other messages twice.

// BeginEvacuation notes the subscriptions that a stopping broker should wait for.
func (t *Subscribers) BeginEvacuation() {
	t.evacuated = map[*session]bool{}
	if t.network.Neighbours() == 0 {
		return
	}
	for _, s := range t.byClientID {
		willMove := s.conn != nil && s.conn.FailsOver()
		if willMove || (s.header.left() && s.departure.pull != nil) {
			t.evacuated[s] = true
		}
	}
}

// IsHandingOver reports whether a successor still waits for this broker's messages. With
// awaitsClaims, it also reports a subscriber that is expected to fail over, but has not yet.
func (t *Subscribers) IsHandingOver(awaitsClaims bool) bool {
	for s := range t.evacuated {
		switch d := s.departure; {
		case t.byClientID[s.header.ClientID] != s:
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
