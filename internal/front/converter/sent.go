package converter

import (
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

// Windowed is a Protocol whose client can make it keep deliveries outside the session's queue.
type Windowed interface {
	// KeepsBrowsed reports whether it keeps a message for a queue browser.
	KeepsBrowsed() bool
}

// windowPoll is how often WhenSent asks a Windowed protocol.
const windowPoll = 50 * time.Millisecond

// WhenSent implements conn.Buffered.
func (o outbox) WhenSent(f func()) { o.whenSent(f, o.c.Loop().Mono()) }

// whenSent treats a window that stays closed like a socket that is not read, because other browsers
// may be waiting for the memory.
func (o outbox) whenSent(f func(), since time.Duration) {
	w, windowed := o.c.protocol.(Windowed)
	switch l := o.c.Loop(); {
	case !windowed || !o.c.Core.Opened() || !w.KeepsBrowsed():
		o.Session.WhenSent(f)
	case l.Mono()-since < transport.DefaultStallTimeout:
		l.After(windowPoll, func() { o.whenSent(f, since) })
	default:
		o.Close("the client has not accepted a browsed message for " +
			transport.DefaultStallTimeout.String())
		o.Session.WhenSent(f)
	}
}

// ConvertedBytes implements conn.Converter. A compressed body counts as the most that it can expand
// to, because finding out would take the memory.
func (outbox) ConvertedBytes(m *message.Message) int64 {
	const maxDeflateRatio = 1032
	if m.Compressed {
		return m.Size() + min(int64(len(m.Content))*maxDeflateRatio, MaxBodyBytes)
	}
	return m.Size()
}
