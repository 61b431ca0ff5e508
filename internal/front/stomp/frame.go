package stomp

import (
	"bytes"
	"cmp"
	"io"
	"strconv"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/session"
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
	headers []header
	version version          // of the connection; a CONNECT has negotiated it
	message *message.Message // of a SEND
	err     error            // why the frame is invalid; nothing is read after it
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
	bodyLimit  int
	version    version
	connected  bool // the first frame has been read
	failed     bool
	names      destinationCache
	emptyReads int // consecutive reads without a frame

	// The frame that is being read:
	current    *frame // nil until its headers are complete
	headBytes  int    // the length of its command and headers
	bodyLength int    // its content-length, or -1
	searched   int    // how far the end of its headers, or of its body, has been searched for
}

func newReader(s session.Source, bodyLimit int) *reader {
	return &reader{source: s, input: session.NewInput(s), bodyLimit: bodyLimit}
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

// read passes the next frames to add. An invalid frame is the last; what follows is discarded while
// the ERROR is on its way.
func (r *reader) read(add func(*frame)) error {
	if r.failed {
		_, err := io.Copy(io.Discard, r.source)
		return cmp.Or(err, io.EOF)
	}
	err := r.input.ReadFrames(func(buf []byte) (used, size int, err error) {
		used, size, err = r.parse(buf)
		if r.failed = err != nil; r.failed {
			r.current = cmp.Or(r.current, &frame{})
			r.current.err = err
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
	headerLimit, bodyLimit := maxHeaderBytes, r.bodyLimit
	if !r.source.Trusted() {
		headerLimit, bodyLimit = session.PreLoginFrame, min(bodyLimit, session.PreLoginFrame)
	}
	if r.current == nil {
		if n := len(buf) - len(bytes.TrimLeft(buf, "\r\n\x00")); n > 0 {
			return n, 0, nil // heart-beats
		}
		r.headBytes = endOfHeaders(buf[:min(len(buf), headerLimit)], r.searched)
		if r.searched = len(buf); r.headBytes == 0 && len(buf) >= headerLimit {
			return 0, 0, refuse("the headers of a frame exceed %d bytes", headerLimit)
		}
		if r.headBytes == 0 {
			return 0, headerLimit, nil
		}
		r.current, r.searched = &frame{}, r.headBytes
		// A name that is not UTF-8 would change on its way to an OpenWire client or over a bridge.
		head := strings.ToValidUTF8(string(buf[:r.headBytes]), "\uFFFD")
		if err := r.parseHead(head, bodyLimit); err != nil {
			return 0, 0, err
		}
	}
	end := r.headBytes + r.bodyLength
	if r.bodyLength < 0 {
		end = len(buf)
		if i := bytes.IndexByte(buf[r.searched:], 0); i >= 0 {
			end = r.searched + i
		}
		if r.searched = end; end-r.headBytes > bodyLimit {
			return 0, 0, tooLarge(bodyLimit)
		}
		size = r.headBytes + bodyLimit
	}
	switch {
	case end >= len(buf):
		return 0, max(end, size) + 1, nil
	case buf[end] != 0:
		return 0, 0, refuse("the body is longer than its content-length of %d bytes", r.bodyLength)
	case r.current.command == "SEND":
		err = r.convert(r.current, buf[r.headBytes:end])
	}
	return end + 1, 0, err
}

func tooLarge(limit int) error {
	return message.Errorf(message.Limit, "the body exceeds the limit of %d bytes"+
		" (wireFormat.maxFrameSize and maxDataLength)", limit)
}

// endOfHeaders returns the position after the first empty line, or 0. The first from bytes are
// known not to contain all of it.
func endOfHeaders(buf []byte, from int) int {
	for at := max(0, min(from, len(buf))-2); ; {
		i := bytes.IndexByte(buf[at:], '\n')
		if i < 0 {
			return 0
		}
		switch at += i + 1; {
		case bytes.HasPrefix(buf[at:], []byte("\n")):
			return at + 1
		case bytes.HasPrefix(buf[at:], []byte("\r\n")):
			return at + 2
		}
	}
}

// parseHead parses the command and the headers. It reads all headers even after an invalid one,
// because the ERROR names the frame's receipt.
func (r *reader) parseHead(head string, bodyLimit int) (err error) {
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
		name, value, ok := strings.Cut(line, ":")
		if !ok || name == "" || strings.IndexByte(line, 0) >= 0 {
			err = cmp.Or(err, refuse("a header of %.20q is not name:value, or contains NUL", f.command))
			continue
		}
		f.headers = append(f.headers, header{name, value})
	}
	if !r.connected {
		if !f.isConnect() {
			return refuse("Not connected: the first frame must be CONNECT, not %.20q", f.command)
		}
		r.version, _ = negotiate(f.get("accept-version"))
	}
	r.connected, f.version = true, r.version
	err = cmp.Or(err, f.decodeHeaders())
	r.bodyLength = -1
	if text, ok := f.lookup("content-length"); ok && err == nil {
		n, invalid := strconv.ParseUint(strings.TrimSpace(text), 10, 63)
		switch {
		case invalid != nil:
			return refuse("header content-length: %.40q is not a number of bytes", text)
		case n > uint64(bodyLimit):
			return tooLarge(bodyLimit)
		}
		r.bodyLength = int(n)
	}
	return err
}

// decodeHeaders removes the escapes of 1.1 and 1.2, or the padding that 1.0 allows.
func (f *frame) decodeHeaders() (err error) {
	for i := range f.headers {
		switch h := &f.headers[i]; {
		case f.version == v10:
			h.name, h.value = strings.TrimSpace(h.name), strings.TrimSpace(h.value)
		case f.command != "CONNECT":
			name, nameOK := unescape(h.name, f.version)
			value, valueOK := unescape(h.value, f.version)
			if !nameOK || !valueOK {
				err = cmp.Or(err, refuse(`header %.80s has an escape that STOMP %s does not define; write`+
					` a backslash as \\`, h.name, versionNames[f.version]))
				continue
			}
			h.name, h.value = name, value
		}
		if h := &f.headers[i]; f.isConnect() && h.name != "passcode" { // as ActiveMQ does
			h.value = strings.TrimSpace(h.value)
		}
	}
	return err
}

func unescape(text string, v version) (plain string, ok bool) {
	if strings.IndexByte(text, '\\') < 0 {
		return text, true
	}
	out := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '\\' {
			if i++; i == len(text) {
				return "", false
			}
			known := strings.IndexByte(`\cnr`, text[i])
			if known < 0 || text[i] == 'r' && v == v11 {
				return "", false
			}
			c = "\\:\n\r"[known]
		}
		out = append(out, c)
	}
	return string(out), true
}
