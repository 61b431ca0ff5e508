package bridge

import (
	"bytes"
	"testing"

	"hopwire/internal/message"
	"hopwire/openwire"
)

func TestN076N152BodiesAreCompressedOnceAndStaySo(t *testing.T) {
	body := bytes.Repeat([]byte("body"), 900)
	for kind := message.BytesBody; kind <= message.TextBody; kind++ {
		m := text("Q", 1)
		m.Body, m.Content = kind, body
		for hop, on := range []bool{false, true, true, false} {
			w := newWorld(t, func(o *Options) { o.UseCompression = on })
			w.connect(Hello{})
			w.consume(1, "Q")
			w.link.take()
			w.deliver("queue://Q", 1, m)
			m = w.link.take()[0].(*message.Message)
			read := openwire.Message{Type: byte(kind), Content: m.Content, Compressed: m.Compressed}
			got, err := read.Body(1 << 20)
			if err != nil || !bytes.Equal(got, body) || len(m.Content) < len(body) != (hop > 0) {
				t.Errorf("kind %d, hop %d: %d bytes hold %d, %v", kind, hop, len(m.Content), len(got), err)
			}
		}
	}
}
