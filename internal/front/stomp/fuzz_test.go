package stomp

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/iotest"

	"hopwire/internal/netio/session"
)

// source is a session.Source of a client that has logged in.
type source struct{ io.Reader }

func (source) Trusted() bool                      { return true }
func (source) Restrained() bool                   { return false }
func (s source) FrameBudget() session.FrameBudget { return s }
func (source) Take(int, int) error                { return nil }
func (source) Came(int)                           {}

func readAll(from io.Reader, v version) (frames []*frame) {
	r := newReader(source{from}, limits{frame: 2 << 20, body: 1 << 20})
	r.version, r.connected = v, true
	for r.read(func(f *frame) { frames = append(frames, f) }) == nil {
	}
	return frames
}

func describe(frames []*frame) (text []string) {
	for _, f := range frames {
		text = append(text, fmt.Sprint(f.command, f.headers, f.err))
		if f.message != nil {
			text = append(text, string(f.message.Content))
		}
	}
	return text
}

// The frames do not depend on how the bytes arrive, and a message becomes exactly one frame for a
// client of any version.
func FuzzFrames(f *testing.F) {
	for _, seed := range []string{
		"STOMP\r\naccept-version:1.2\r\n\r\n\x00\n\n" +
			"SEND\ndestination:/queue/a,/topic/b\nk\\c:\\n\\r\n\nx\x00",
		"SEND\ndestination:q\ncontent-length:3\nreply-to:/topic/r\n\n\x00\n\x00\x00ACK\nid:1-1\n\n\x00",
		"SEND\ndestination:q\nflag\nk:\\t\x00\n \r\nx\x00 \nACK\ncontent-length:9\n\n\x00",
		"SEND\ndestination:q\ntransformation:jms-map-json\n\n" +
			`{"map":{"entry":{"string":"k","byte-array":"AA=="}}}` + "\x00",
		"SEND\ndestination:q\ntransformation:jms-map-xml\n\n" +
			"<map><entry><string>k</string><char>c</char></entry></map>\x00",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		frames := readAll(bytes.NewReader(input), v12)
		slowly := readAll(iotest.OneByteReader(bytes.NewReader(input)), v12)
		if whole, parts := describe(frames), describe(slowly); !slices.Equal(whole, parts) {
			t.Fatalf("at once: %q\nbyte by byte: %q", whole, parts)
		}
		for _, sent := range frames {
			for v := v10; v <= v12 && sent.message != nil && len(input) < 50_000; v++ {
				e := encoder{end: frameEnd(false)}
				out, _ := e.append(nil, &delivery{version: v, to: &subscription{id: "s", hasID: true},
					Message: sent.message})
				got := readAll(bytes.NewReader(bytes.Replace(out, []byte("MESSAGE"), []byte("SEND"), 1)), v)
				if len(got) != 1 || got[0].fatal && len(sent.headers) < maxHeaders-10 ||
					!got[0].fatal && got[0].get("subscription") != "s" {
					t.Fatalf("%q is read as %q", out, describe(got))
				}
			}
		}
	})
}
