package serial

import (
	"bufio"
	"bytes"
	"reflect"
	"strings"
	"testing"
)

// Package test/monitoring shows that Java reads what the Writer writes, and the reverse.

func encode(values ...Value) []byte {
	var data bytes.Buffer
	out := bufio.NewWriter(&data)
	w := NewWriter(out)
	for _, v := range values {
		w.Write(v)
	}
	_ = out.Flush() // a buffer takes everything
	return data.Bytes()
}

func decode(data []byte, maxBytes int) (Value, error) {
	r := NewReader(bufio.NewReader(bytes.NewReader(data)), maxBytes)
	return r.Read('L'), r.Err()
}

func everyKind() Value {
	shared := List(ArrayList, "shared")
	return ArrayOf("java.lang.Object", nil, "", "a\x00ü😀", strings.Repeat("long", 20_000), true,
		int8(-1), int16(-2), uint16('c'), int32(-3), int64(-4), float32(5.5), 6.5, []byte{1, 255},
		&Array{"[I", []Value{int32(7)}}, shared, shared, Set("a"), OrderedMap("k", int32(1)),
		Throwable(RuntimeException, "text"))
}

func TestAValueIsReadAsItWasWritten(t *testing.T) {
	data := encode(everyKind())
	if got, err := decode(data, len(data)); err != nil || !reflect.DeepEqual(got, everyKind()) {
		t.Errorf("got %.500v, %v", got, err)
	}
	for _, length := range []int{0, 3, 40, len(data) - 1} {
		if got, err := decode(data[:length], len(data)); got != nil || err == nil {
			t.Errorf("%d bytes give %.100v, %v", length, got, err)
		}
	}
}

func TestTheReaderKeepsItsLimits(t *testing.T) {
	var nested Value
	for range MaxDepth {
		nested = ArrayOf("a", nested)
	}
	// Each class refers to the one before it, so the stream itself is not deep.
	chain := ArrayOf("a")
	var class *Class
	for i := range MaxDepth + 2 {
		class = &Class{Name: strings.Repeat("c", i+1), Super: class}
		chain.Elements = append(chain.Elements, New(class))
	}
	circle := New(&Class{Name: "c", Fields: []string{"L next"}}, nil)
	circle.Values[0] = circle
	const maxBytes = 100_000
	for _, tt := range []struct{ data, want string }{
		{string(encode(nested)), "nested more than 40"},
		{string(encode(chain)), "more than 40 superclasses"},
		{string(encode(circle)), "circular"},
		{string(encode(ArrayOf("a", make([]Value, MaxValues)...))), "more than 3125 values"},
		{string(encode(make([]byte, maxBytes))), "longer than 100000 bytes"},
		{header + "\x7c\xff\xff\xff\xff\xff\xff\xff\xff", "longer than 100000 bytes"},
		{header + "\x71\x00\x00\x00\x00", "unknown"},
		{header + "\x73\x7d", "proxies"},
		{header + "\x73\x70", "no class"},
		{"GET / HTTP/1.1", "not a stream"},
	} {
		if _, err := decode([]byte(tt.data), maxBytes); err == nil ||
			!strings.Contains(err.Error(), tt.want) {
			t.Errorf("got %v, want %s", err, tt.want)
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add(encode(ArrayOf("a", int32(1), "text", []byte{1}, Map("k", 1.5), List(ArrayList, nil))))
	f.Add(encode(Throwable(RuntimeException, "text")))
	f.Fuzz(func(t *testing.T, data []byte) {
		v, err := decode(data, 1<<16)
		if err != nil && v != nil {
			t.Fatalf("there is a value and the error %v", err)
		}
		Elements(v)
		if o, isObject := v.(*Object); isObject {
			if pairs, ok := Entries(o); ok && len(pairs)%2 != 0 {
				t.Fatalf("a map has %d keys and values", len(pairs))
			}
		}
	})
}
