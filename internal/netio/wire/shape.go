package wire

import (
	"encoding/binary"
	"io"
	"slices"

	"hopwire/internal/netio/transport"
	"hopwire/openwire/primitive"
)

// Handshake properties by which a side asks for a compressed or limited link. They apply to both
// directions, from the first byte after the hellos, if both sides are Hopwire.
const (
	compressOption = "HopwireCompress"
	rateOption     = "HopwireBytesPerSecond"
)

// MinBytesPerSecond is the lowest bandwidth limit. A peer that asks for less gets this.
const MinBytesPerSecond = 1000

// withShape adds the offer's Shape to its handshake properties.
func (o Offer) withShape() Offer {
	extra := slices.Clip(o.Options.Extra)
	if o.Shape.Compress {
		extra = append(extra, primitive.Entry{Key: compressOption, Value: true})
	}
	if n := o.Shape.BytesPerSecond; n > 0 {
		extra = append(extra, primitive.Entry{Key: rateOption, Value: n})
	}
	o.Options.Extra = extra
	return o
}

// agreeOnShape returns compression if either side asks for it, and the lower of their limits.
func (o *Offer) agreeOnShape(p *Peer) transport.Shape {
	if p.HopwireLevel == 0 {
		return transport.Shape{}
	}
	s := o.Shape
	for _, e := range p.Options.Extra {
		switch v := e.Value.(type) {
		case bool:
			s.Compress = s.Compress || v && e.Key == compressOption
		case int64:
			if e.Key == rateOption && v > 0 && (s.BytesPerSecond == 0 || v < s.BytesPerSecond) {
				s.BytesPerSecond = max(v, MinBytesPerSecond)
			}
		}
	}
	return s
}

// input is the source of a connection's frames. Until the handshake is over it yields no byte
// beyond the peer's hello, because those may be compressed.
type input struct {
	from   io.Reader
	open   bool   // the handshake is over
	prefix []byte // the first four bytes, which have the hello's size
	read   int64
}

func (in *input) Read(p []byte) (int, error) {
	if in.open {
		return in.from.Read(p)
	}
	return in.readHello(p)
}

func (in *input) readHello(p []byte) (int, error) {
	end := int64(minHelloBytes)
	if len(in.prefix) == prefixBytes {
		end = prefixBytes + int64(binary.BigEndian.Uint32(in.prefix))
	}
	if end > in.read { // otherwise it is no hello, which the caller is about to find out
		p = p[:min(int64(len(p)), end-in.read)]
	}
	n, err := in.from.Read(p)
	in.prefix = append(in.prefix, p[:min(n, prefixBytes-len(in.prefix))]...)
	in.read += int64(n)
	return n, err
}

const (
	prefixBytes = 4
	// minHelloBytes is less than any hello of a Hopwire broker, whose properties alone are longer. It
	// is enough to recognise other protocols by.
	minHelloBytes = 128
)
