package backup

import (
	"bytes"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store/mem"
	"hopwire/test/kit/must"
)

// FuzzRestore reads its input as it is, and also as a list of frames that get correct checksums.
func FuzzRestore(f *testing.F) {
	good := backUp(f, sample(f))
	in, err := newFrameReader(bytes.NewReader(good))
	must.OK(f, err)
	var frames fields
	for in.offset < int64(len(good)) {
		content, err := in.next()
		must.OK(f, err)
		frames = frames.bytes(content)
	}
	f.Add(good)
	f.Add([]byte(frames))
	f.Fuzz(func(t *testing.T, data []byte) {
		var sealed bytes.Buffer
		out := newFrameWriter(&sealed)
		for p := (&parser{b: data}); p.more(); {
			must.OK(t, out.frame(p.bytes()))
		}
		must.OK(t, out.w.Flush())
		for _, data := range [][]byte{data, sealed.Bytes()} {
			st := mem.New()
			_, err := restore(t, data, st)
			if (err == nil) != (CheckComplete(st) == nil) {
				t.Fatalf("the restore returns %v, and the store's check %v", err, CheckComplete(st))
			}
			// Only the store can tell that two jobs have one id.
			if err != nil && message.KindOf(err) == message.Internal &&
				!strings.Contains(err.Error(), "store: job") {
				t.Fatal("the reader has passed on what the store refuses:", err)
			}
		}
	})
}
