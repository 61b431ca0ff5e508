package openwire

import "fmt"

// ProtocolError describes malformed data from a peer. The connection cannot continue, because its
// object cache may be out of step.
type ProtocolError struct {
	Type   byte   // type id of the frame; 0 if unknown
	Offset int    // in the frame, not counting the size prefix
	Reason string // one clause
}

// Error names the frame, the byte and the reason in one line.
func (e *ProtocolError) Error() string {
	name := typeNames[e.Type]
	if name == "" {
		name = "frame"
	}
	return fmt.Sprintf("OpenWire %s, byte %d: %s", name, e.Offset, e.Reason)
}

// EncodeError says why a structure cannot be sent. The encoder and the connection stay usable.
type EncodeError struct {
	Type   byte   // type id of the structure
	Reason string // one clause
}

// Error names the structure and the reason in one line.
func (e *EncodeError) Error() string {
	return fmt.Sprintf("OpenWire %s cannot be sent: %s", typeNames[e.Type], e.Reason)
}

// FrameTooBigError reports a received or outgoing frame that exceeds the limit. Sizes are in bytes,
// without the size prefix.
type FrameTooBigError struct {
	Size, Limit int64
	Sending     bool // refused before it was sent; the connection stays usable
}

// Error names both sizes and, for a received frame, the option to raise.
func (e *FrameTooBigError) Error() string {
	if e.Sending {
		return fmt.Sprintf("OpenWire frame of %d bytes is over the agreed maxFrameSize of %d",
			e.Size, e.Limit)
	}
	return fmt.Sprintf("OpenWire frame of %d bytes is over the limit of %d at the receiver; "+
		"raise its wireFormat.maxFrameSize to accept such frames", e.Size, e.Limit)
}

// StrangerError reports a peer that speaks another protocol than OpenWire.
type StrangerError struct {
	Protocol string // "HTTP", "TLS", "STOMP", "AMQP" or "MQTT"; "" for other text
	Text     string // the beginning of that other text
}

// Error describes an accepted connection, as in "HTTP on the OpenWire port".
func (e *StrangerError) Error() string {
	switch e.Protocol {
	case "TLS":
		return "TLS on a plain port"
	case "":
		return fmt.Sprintf("text (%q) on the OpenWire port", e.Text)
	}
	return e.Protocol + " on the OpenWire port"
}

// Answer describes the same for a peer that was dialled, where it means a wrong port.
func (e *StrangerError) Answer() string {
	switch e.Protocol {
	case "TLS":
		return "the peer answers with TLS, so this is not a plain OpenWire port; ActiveMQ's is" +
			" usually 61616, and this one needs ssl://"
	case "":
		return fmt.Sprintf("the peer answers with text (%q): this is not an OpenWire port; ActiveMQ's"+
			" is usually 61616", e.Text)
	}
	return "the peer answers with " + e.Protocol + ": this is not an OpenWire port; ActiveMQ's is" +
		" usually 61616"
}
