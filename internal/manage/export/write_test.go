package export

import (
	"encoding/json"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func TestABodyIsTheSameAcrossTheEndsOfItsPieces(t *testing.T) {
	for before := pieceBytes - 5; before <= pieceBytes+1; before++ {
		text := strings.Repeat("a", before) + "😀<\u202e\xff\x80\x80\x80\x80\n"
		x := newLine(nil, "text")
		x.Text = &text
		x.Body = text
		x.Bytes = []byte(text)
		x.EncodedBody = []byte(text)
		var written strings.Builder
		must.OK(t, x.write(&written))
		var got, want line
		must.OK(t, json.Unmarshal([]byte(written.String()), &got))
		must.OK(t, json.Unmarshal(must.Get(json.Marshal(x))(t), &want))
		if !reflect.DeepEqual(got, want) || strings.Contains(written.String(), "\u202e") {
			t.Errorf("with %d bytes before them, the last characters are written wrongly", before)
		}
	}
}

// heapWatcher is a writer that measures the live heap at its first write.
type heapWatcher struct{ bytes uint64 }

func (w *heapWatcher) Write(p []byte) (int, error) {
	if w.bytes == 0 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		w.bytes = stats.HeapAlloc
	}
	return len(p), nil
}

func TestALargeBodyIsNotEncodedAsAWhole(t *testing.T) {
	text := strings.Repeat("<a/>", 1<<20)
	x := newLine(nil, "text")
	x.Text = &text
	var before, during heapWatcher
	_, _ = before.Write(nil)
	must.OK(t, x.write(&during))
	if during.bytes > before.bytes+uint64(len(text))/2 {
		t.Errorf("a text of %d bytes takes %d more", len(text), during.bytes-before.bytes)
	}
}
