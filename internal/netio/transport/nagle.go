package transport

// promptAcks keeps a client from waiting for our TCP acknowledgement.
//
// Unless a client sets TCP_NODELAY, it holds a small write back until its previous one has been
// acknowledged (Nagle's algorithm). Once we have answered a client, Linux delays acknowledgements
// by 40 ms, in the hope of sending them with the next answer. So input that gets no answer stalls
// the input behind it. Examples are the last records of a TLS handshake, STOMP's BEGIN, and MQTT's
// PUBACK. The reader owns these fields.
type promptAcks struct {
	enabled      bool
	writesAtRead uint64 // Conn.writes when the last read returned
	writesAtAck  uint64 // the same at the last acknowledgement
}

// acknowledgeUnanswered acknowledges the input of the last read, unless a write has done so. Linux
// then acknowledges all input promptly until we write again.
func (c *Conn) acknowledgeUnanswered() {
	writes := c.writes.Load()
	if writes == c.acks.writesAtRead && writes != c.acks.writesAtAck {
		c.acks.writesAtAck = writes
		c.raw.acknowledge()
	}
}

// ExpectNoDelay is for a peer that is known to set TCP_NODELAY. It saves the system call and the
// packet of each prompt acknowledgement. Only the reader may call it.
func (c *Conn) ExpectNoDelay() { c.socket().acks.enabled = false }
