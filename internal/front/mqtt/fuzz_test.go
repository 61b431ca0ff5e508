package mqtt

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	raw "hopwire/test/kit/mqttraw"
)

// input is the stream of a client that has logged in.
type input struct{ io.Reader }

func (input) Trusted() bool                    { return true }
func (input) Restrained() bool                 { return false }
func (input) FrameBudget() session.FrameBudget { return input{} }
func (input) Take(int, int) error              { return nil }
func (input) Came(int)                         {}
func (input) ReserveBeforeLogin(int64) bool    { return true }
func (input) ReleaseBeforeLogin()              {}

func readAll(from io.Reader, v version, limit int) (frames []message.Command) {
	r := newReader(input{from}, &Settings{packetLimit: limit, dollarTopics: true})
	r.version, r.add = v, func(f message.Command) { frames = append(frames, f) }
	for r.input.ReadFrames(r.parse) == nil {
	}
	return frames
}

// checkEncodes encodes a message for a client, and reads the packet back as a client's.
func checkEncodes(t *testing.T, m *message.Message) *message.Message {
	t.Helper()
	d := &delivery{From: m.Destination, Message: m,
		to:      &subscription{peer: &peer{version: v5, packetLimit: maxPacket}},
		options: &sessions.Subscription{}}
	var payload []byte
	packet, err := (&encoder{apart: func(_ int, b []byte) { payload = b }}).append(nil, d)
	if packet = append(packet, payload...); err != nil || len(packet) != d.size() {
		t.Fatalf("%d bytes instead of %d: %v", len(packet), d.size(), err)
	}
	frames := readAll(strings.NewReader(string(packet)), v5, maxPacket)
	again, ok := frames[0].(*message.Message)
	if r, _ := frames[0].(*refusal); len(frames) != 1 ||
		!ok && !strings.Contains(r.text, "longer than") && r.code != implementationLimit {
		t.Fatalf("%q is read as %+v", packet, frames[0])
	}
	return again
}

func FuzzReader(f *testing.F) {
	for _, v := range []byte{3, 4, 5} {
		c := new(raw.Client)
		f.Add(c.Connect(raw.Login{Version: v, ID: "c", WillTopic: "w", User: "u"}) +
			c.Message(raw.QoS0|raw.Retain, 0, "a/b,c", "x", "\x01\x01\x23\x00\x01\x09\x00\x01\xff",
				"\x26"+raw.Text("k")+raw.Text("v"), "\x08"+raw.Text("r")) + c.Message(raw.QoS2, 1, "a", "") +
			raw.Ack(raw.PubRel, 1) + c.Unsubscribe("a/#") + raw.Packet(raw.Disconnect) +
			raw.Packet(raw.Subscribe, "\x00\x01\x00", raw.Text("$share/g/+"), "\x01"))
	}
	f.Add("\x30\xff\xff\xff\xff\x7f")
	f.Fuzz(func(t *testing.T, data string) {
		frames := readAll(strings.NewReader(data), 0, 4096)
		if slow := readAll(iotest.OneByteReader(strings.NewReader(data)), 0, 4096); len(slow) !=
			len(frames) {
			t.Fatalf("%d frames at once, but %d byte by byte", len(frames), len(slow))
		}
		for _, frame := range frames {
			m, ok := frame.(*message.Message)
			if !ok || m.Destination.Kind != message.Topic {
				continue
			}
			again := checkEncodes(t, m)
			if m.Destination.IsPattern() || m.Destination.IsComposite() ||
				again.CorrelationID != m.CorrelationID || string(again.Content) != string(m.Content) {
				t.Fatalf("%+v comes back as %+v", m, again)
			}
		}
	})
}

func FuzzMessageOfAnotherProtocol(f *testing.F) {
	f.Add("a.*.>\x00\xff", "k\n", "\xed\xa0\x80", []byte("\x00\x00\x00\x01\xff"),
		byte(message.TextBody))
	f.Add("", listProperty, `[["\u0000"]]`, []byte{0xff}, byte(message.MapBody))
	f.Add("a", contentTypeProperty, strings.Repeat("é", 40_000), []byte{}, byte(message.BytesBody))
	f.Fuzz(func(t *testing.T, name, key, value string, content []byte, body byte) {
		to := message.Destination{Kind: message.Topic, Name: name}
		m := &message.Message{Destination: to, ReplyTo: to, CorrelationID: key, Content: content,
			Body: message.Body(body)}
		if m.SetProperties(message.Property{Name: key, Value: value}) != nil {
			m.Properties = content
		}
		checkEncodes(t, m)
	})
}

func FuzzNamesMapBack(f *testing.F) {
	f.Add(" a,b?c:..d/.*>&>44;&#44; ")
	f.Fuzz(func(t *testing.T, topic string) {
		name := sessions.DestinationName(topic)
		parsed, options := message.ParseDestination(name, message.Topic)
		if sessions.TopicName(name) != topic || parsed.IsComposite() || options != "" ||
			parsed.Kind != message.Topic {
			t.Fatalf("%q becomes %q, and then %q", topic, name, sessions.TopicName(name))
		}
	})
}
