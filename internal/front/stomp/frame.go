package stomp

import (
	"bytes"
	"cmp"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
)

// The limits of the command and headers of one frame.
const (
	maxHeaderBytes = 1 << 20
	maxHeaders     = 1000
)

type header struct{ name, value string }

// frame is a frame from the client.
type frame struct {
	message.Header
	command string
	headers []header         // may be shared with other frames
	version version          // of the connection; a CONNECT has negotiated it
	message *message.Message // of a SEND
	err     error            // why the frame is invalid
	fatal   bool             // err is about framing or a size limit, so nothing is read after it
}

// lookup returns a header's value. Of repeated headers, the first counts.
func (f *frame) lookup(name string) (value string, ok bool) {
	for _, h := range f.headers {
		if h.name == name {
			return h.value, true
		}
	}
	return "", false
}

func (f *frame) get(name string) string {
	value, _ := f.lookup(name)
	return value
}

// require returns the value of a header that must be there.
func (f *frame) require(name string) (string, error) {
	value, ok := f.lookup(name)
	if !ok {
		return "", refuse("%s needs the header %s", f.command, name)
	}
	return value, nil
}

func (f *frame) isConnect() bool { return f.command == "CONNECT" || f.command == "STOMP" }

// reader is the session.Reader of STOMP.
type reader struct {
	source     session.Source
	input      *session.Input
	limits     limits
	version    version
	connected  bool // the first frame has been read
	failed     bool
	names      destinationCache
	properties propertyCache
	lastSend   parsedHead
	emptyReads int   // consecutive reads without a frame
	nowMS      int64 // for all frames of one read; 0 until it is needed

	// The frame that is being read:
	current    *frame // nil until its headers are complete
	headBytes  int    // the length of its command and headers
	bodyLimit  int    // the longest body that it may have
	bodyLength int    // its content-length, or -1
	searched   int    // how far the end of its headers, or of its body, has been searched for
}

func newReader(s session.Source, l limits) *reader {
	return &reader{source: s, input: session.NewInput(s), limits: l}
}

// ReadBatch implements session.Reader.
func (r *reader) ReadBatch(b *session.Batch) error {
	r.emptyReads++
	err := r.read(func(f *frame) { r.emptyReads = 0; b.Add(f) })
	if r.emptyReads > 1 { // the first may be the newline after a frame rather than a heart-beat
		b.PeerIdle()
	}
	return err
}

// HasMore implements session.Lookahead.
func (r *reader) HasMore() bool { return r.input.HasMore("\r\n") }

// read passes the next frames to add. A frame with a fatal error is the last; what follows is
// discarded while the ERROR is on its way.
func (r *reader) read(add func(*frame)) error {
	if r.failed {
		_, err := io.Copy(io.Discard, r.source)
		return cmp.Or(err, io.EOF)
	}
	r.nowMS = 0
	err := r.input.ReadFrames(func(buf []byte) (used, size int, err error) {
		used, size, err = r.parse(buf)
		if r.failed = err != nil; r.failed {
			r.current = cmp.Or(r.current, &frame{})
			r.current.err, r.current.fatal = err, true
		}
		if r.current != nil && (used > 0 || r.failed) {
			add(r.current)
			r.current, r.searched = nil, 0
		}
		return used, size, err
	})
	if r.failed {
		return nil
	}
	return err
}

// parse is a session.Parser. It leaves the frame in r.current.
func (r *reader) parse(buf []byte) (used, size int, err error) {
	headerLimit := maxHeaderBytes
	if !r.source.Trusted() {
		headerLimit = session.PreLoginFrame
	}
	if last := &r.lastSend; r.current == nil && last.begins(buf) {
		r.current = &frame{command: "SEND", headers: last.headers, version: r.version}
		r.headBytes, r.searched = len(last.text), len(last.text)
		r.bodyLength, r.bodyLimit = last.bodyLength, last.bodyLimit
	}
	if r.current == nil {
		if buf[0] <= ' ' {
			if n := len(buf) - len(bytes.TrimLeft(buf, "\r\n\x00 \t")); n > 0 {
				return n, 0, nil // heart-beats
			}
		}
		r.headBytes = endOfHeaders(buf[:min(len(buf), headerLimit)], r.searched)
		r.searched = len(buf)
		if r.headBytes == 0 && len(buf) >= headerLimit {
			return 0, 0, refuse("the headers of a frame exceed %d bytes", headerLimit)
		}
		if r.headBytes == 0 {
			return 0, headerLimit, nil
		}
		r.current, r.searched = &frame{}, r.headBytes
		if err := r.readHead(string(buf[:r.headBytes])); err != nil {
			return 0, 0, err
		}
	}
	end := r.headBytes + r.bodyLength
	if r.bodyLength < 0 {
		end = len(buf)
		if i := bytes.IndexByte(buf[r.searched:], 0); i >= 0 {
			end = r.searched + i
		}
		r.searched = end
		if end-r.headBytes > r.bodyLimit {
			return 0, 0, r.tooLarge()
		}
		size = r.headBytes + r.bodyLimit
	}
	switch {
	case end >= len(buf):
		return 0, max(end, size) + 1, nil
	case buf[end] != 0:
		return 0, 0, refuse("the body is longer than its content-length of %d bytes", r.bodyLength)
	case r.current.command == "SEND":
		r.current.err = r.convert(r.current, buf[r.headBytes:end])
	}
	return end + 1, 0, nil
}

// tooLarge returns the error for a frame that exceeds r.bodyLimit. It begins with ActiveMQ's words.
func (r *reader) tooLarge() error {
	switch {
	case r.bodyLimit == r.limits.body && r.limits.body < r.limits.frame:
		return tooBig("The maximum data length was exceeded: a body may have"+
			" %d bytes (maxDataLength)", r.limits.body)
	case r.bodyLimit == session.PreLoginFrame && !r.source.Trusted():
		return message.Errorf(message.Limit, "before the login, a body may have %d bytes", r.bodyLimit)
	}
	return tooBig("The maximum frame size was exceeded: a body may have"+
		" %d bytes (maxFrameSize)", r.limits.frame)
}

func tooBig(format string, limit int) error {
	return message.WithReason(message.FrameTooBig, message.Errorf(message.Limit, format, limit))
}

// endOfHeaders returns the position after the line that ends the headers, or 0. The first from
// bytes are known not to contain all of it. As in ActiveMQ, that line may have one character, such
// as a space, besides its line end.
func endOfHeaders(buf []byte, from int) int {
	const longestEnd = len("\n \r\n")
	for at := max(0, min(from, len(buf))-longestEnd+1); ; {
		i := bytes.IndexByte(buf[at:], '\n')
		if i < 0 {
			return 0
		}
		at += i + 1
		next := buf[at:min(len(buf), at+longestEnd-1)]
		n := bytes.IndexByte(next, '\n')
		if n == 0 || n > 0 && next[0] != 0 && (n == 1 || next[1] == '\r') {
			return at + n + 1
		}
	}
}

// commands are the commands of a client, with the prefix by which ActiveMQ recognises each.
var commands = [...]struct{ prefix, name string }{{"SEND", "SEND"}, {"ACK", "ACK"},
	{"NACK", "NACK"}, {"BEGIN", "BEGIN"}, {"COMMIT", "COMMIT"}, {"ABORT", "ABORT"},
	{"SUB", "SUBSCRIBE"}, {"UNSUB", "UNSUBSCRIBE"}, {"DISCONNECT", "DISCONNECT"}}

// readHead is parseHead for the bytes that have arrived. It sets r.lastSend.
func (r *reader) readHead(text string) error {
	valid := text
	// A name that is not UTF-8 would change on its way to an OpenWire client or over a bridge.
	if !utf8.ValidString(text) {
		valid = strings.ToValidUTF8(text, "\uFFFD")
	}
	trusted := r.source.Trusted() // before the login, the body has a lower limit
	err := r.parseHead(valid)
	if f := r.current; err == nil && f.command == "SEND" && trusted && len(text) <= maxCached {
		r.lastSend = parsedHead{text, f.headers, r.bodyLength, r.bodyLimit}
	}
	return err
}

// parseHead parses the command and the headers. It reads all headers even after an invalid one,
// because the ERROR names the frame's receipt.
func (r *reader) parseHead(head string) (err error) {
	f := r.current
	command, rest, _ := strings.Cut(head, "\n")
	f.command = strings.TrimSpace(command)
	count := strings.Count(rest, "\n") - 1
	if count > maxHeaders {
		return refuse("a frame has more than %d headers", maxHeaders)
	}
	f.headers = make([]header, 0, count)
	for range count {
		var line string
		line, rest, _ = strings.Cut(rest, "\n")
		if r.version != v11 || strings.HasSuffix(command, "\r") { // 1.1 has no CRLF, but some use it
			line = strings.TrimSuffix(line, "\r")
		}
		name, value, _ := strings.Cut(line, ":")
		if strings.IndexByte(name, 0) >= 0 {
			err = refuse("%.20q has NUL before the empty line that ends its headers", f.command)
		} else if name != "" {
			f.headers = append(f.headers, header{name, value})
		}
	}
	if !r.connected {
		r.version, _ = negotiate(f.get("accept-version"))
	}
	f.version = r.version
	f.decodeHeaders()
	return cmp.Or(err, r.checkLength(), r.checkCommand())
}

// checkLength sets the length of the current frame's body and its limit.
func (r *reader) checkLength() error {
	r.bodyLength = -1
	r.bodyLimit = min(r.limits.body, r.limits.frame)
	if !r.source.Trusted() {
		r.bodyLimit = min(r.bodyLimit, session.PreLoginFrame)
	}
	// Only a SEND has a body. Some clients repeat all headers of a MESSAGE in its ACK.
	text, ok := r.current.lookup("content-length")
	if !ok || !strings.HasPrefix(r.current.command, "SEND") {
		return nil
	}
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	switch {
	case err != nil || n < 0:
		return refuse("header content-length: %.40q is not a number of bytes", text)
	case n > int64(r.bodyLimit):
		return r.tooLarge()
	}
	r.bodyLength = int(n)
	return nil
}

// checkCommand gives the current frame's command its full name, if it may come now.
func (r *reader) checkCommand() error {
	f := r.current
	switch {
	case f.isConnect() && r.connected:
		return refuse("Already connected")
	case f.isConnect():
		r.connected = true
		return nil
	case !r.connected:
		return refuse("Not connected: the first frame must be CONNECT, not %.20q", f.command)
	}
	for _, c := range commands {
		if strings.HasPrefix(f.command, c.prefix) {
			f.command = c.name
			return nil
		}
	}
	return refuse("Unknown STOMP action: %.20q", f.command)
}

// hasLiteralLogin reports whether the frame is a login in which the specification has no escapes.
func (f *frame) hasLiteralLogin() bool {
	return f.command == "CONNECT" || f.command == "STOMP" && f.version == v10
}

// decodeHeaders removes the escapes, and the padding that 1.0 allows. Like ActiveMQ, it also reads
// escapes in the values of 1.0 and of CONNECT, for which the specification has none. There it
// leaves the credentials as they are, because both readings are tried.
func (f *frame) decodeHeaders() {
	connect := f.isConnect()
	for i := range f.headers {
		h := &f.headers[i]
		if f.version == v10 {
			h.name = strings.TrimSpace(h.name)
		} else {
			h.name = unescape(h.name, f.version == v12)
		}
		if !f.hasLiteralLogin() || h.name != "login" && h.name != "passcode" {
			h.value = unescape(h.value, f.version == v12 && f.command != "CONNECT")
		}
		if f.version == v10 || connect && h.name != "passcode" {
			h.value = strings.TrimSpace(h.value)
		}
	}
}

// unescape replaces \\, \c, \n and, with withCR, \r. Any other backslash stays, as in ActiveMQ.
func unescape(text string, withCR bool) string {
	if strings.IndexByte(text, '\\') < 0 {
		return text
	}
	escapes := `\cn`
	if withCR {
		escapes = `\cnr`
	}
	out := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '\\' && i+1 < len(text) {
			if known := strings.IndexByte(escapes, text[i+1]); known >= 0 {
				c = "\\:\n\r"[known]
				i++
			}
		}
		out = append(out, c)
	}
	return string(out)
}
