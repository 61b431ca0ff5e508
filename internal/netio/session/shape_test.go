package session_test

import (
	"bytes"
	"compress/flate"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"hopwire/internal/netio/session"
	"hopwire/internal/netio/wire"
	"hopwire/openwire"
	"hopwire/openwire/primitive"
)

// sendCompressed asks for compression as a Hopwire broker does, and sends about size bytes of
// keep-alives. It calls afterHello between the two.
func (b *fixture) sendCompressed(size int, afterHello func()) {
	f := b.hello(func(o *openwire.HelloOptions) {
		o.Extra = []primitive.Entry{{Key: "HopwireLink", Value: int32(wire.Level)},
			{Key: "HopwireCompress", Value: true}}
	})
	b.on(afterHello)
	frame := f.Encode(&openwire.KeepAliveInfo{})
	w, _ := flate.NewWriter(b.far, flate.BestSpeed)
	_, _ = w.Write(bytes.Repeat(frame, size/len(frame))) // fails if the session ends
	_ = w.Flush()
	synctest.Wait()
}

func TestLittleIsDecompressedBeforeTheLogin(t *testing.T) {
	inBubble(t, false, guarded, func(b *fixture) {
		b.sendCompressed(2*session.PreLoginInflated, func() {})
		b.ended("the compressed input exceeds the limit")
	})
}

func TestACompressedSessionHasNoLimitAfterTheLoginAndEndsNormally(t *testing.T) {
	inBubble(t, false, guarded, func(b *fixture) {
		b.sendCompressed(2*session.PreLoginInflated, b.s.Trust)
		b.far.Close()
		synctest.Wait()
		if _, down := b.heard(); len(down) != 1 || !errors.Is(down[0], io.EOF) {
			t.Errorf("ended with %v, want EOF", down)
		}
	})
}
