package message

// The bits of Message.Empty for the headers that a selector can read. They are OpenWire's, and are
// stored.
const (
	EmptyGroupID uint16 = 1 << iota
	EmptyCorrelationID
	EmptyType
	EmptyUserID
)

// Has reports whether a header is not null, given its value and its bit of Message.Empty.
func (m *Message) Has(value string, bit uint16) bool { return value != "" || m.Empty&bit != 0 }

// NoteSet records that a sender has set a header, so that an empty value does not count as null.
func (m *Message) NoteSet(value string, bit uint16) {
	if value == "" {
		m.Empty |= bit
	}
}

// nullable returns a header as a selector sees it.
func (m *Message) nullable(value string, bit uint16) Value {
	if !m.Has(value, bit) {
		return Value{}
	}
	return ValueOf(value)
}
