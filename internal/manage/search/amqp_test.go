package search

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
)

// The descriptors of an AMQP message's sections.
const (
	applicationSection = "\x00\x53\x74"
	dataSection        = "\x00\x53\x75"
	valueSection       = "\x00\x53\x77"
)

func FuzzAnAMQPBodyGivesABoundedTextThatHasItsStrings(f *testing.F) {
	for _, seed := range []string{
		valueSection + "\xa1\x02hi",
		dataSection + "\xa0\x01a" + dataSection + "\xa0\x01b",
		applicationSection + "\xc1\x05\x02\xa1\x01k\x41" + valueSection + "\x40",
		// A map with a list of an int, a float and a char.
		valueSection + "\xc1\x13\x02\xa3\x01k\xc0\x0d\x03\x54\xff\x72\x3f\x80\x00\x00\x73\x00\x00\x00a",
		valueSection + "\x980123456789abcdef",
		valueSection + "\xd0\x00\x00\x00\x04\xff\xff\xff\xff",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		original := bytes.Clone(input)
		// The longest text for one byte is "false" and a line end.
		if text := amqpBody(input); len(text) > 6*len(input) || !bytes.Equal(input, original) {
			t.Fatalf("%q gives %q and becomes %q", original, text, input)
		}
		str := slices.Concat(binary.BigEndian.AppendUint32([]byte{0xb1}, uint32(len(input))), input)
		message := slices.Concat([]byte(applicationSection), str, []byte(valueSection), str)
		if text := amqpBody(message); !bytes.Equal(text, input) {
			t.Fatalf("the string %q gives %q", input, text)
		}
	})
}
