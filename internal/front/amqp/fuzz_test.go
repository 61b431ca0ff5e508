package amqp

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/iotest"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/netio/session"
)

// trusted is a session.Source of a client that has logged in.
type trusted struct{ io.Reader }

func (trusted) Trusted() bool                      { return true }
func (trusted) Restrained() bool                   { return false }
func (s trusted) FrameBudget() session.FrameBudget { return s }
func (trusted) Take(int, int) error                { return nil }
func (trusted) Came(int)                           {}

// readAll describes what the reader makes of an input. It also checks that each frame can be
// written again, as the broker does with a client's source and target.
func readAll(t *testing.T, from io.Reader) (text []string) {
	t.Helper()
	r := newReader(trusted{from}, &Settings{messageLimit: 1000})
	closed := false
	add := func(c message.Command) {
		if f, ok := c.(*frame); ok && f.protocol != "" && f.protocol != codec.AMQPHeader {
			closed = true // as the connection would be
		}
		if closed {
			return
		}
		switch c := c.(type) {
		case *arrival:
			text = append(text, fmt.Sprint(c.linkKey, c.id, c.frames, c.settled, c.err))
			if c.message != nil {
				text = append(text, string(c.message.Content))
			}
		case *frame:
			text = append(text, fmt.Sprint(c.protocol, c.err))
			if c.body == nil {
				return
			}
			if d, ok := c.body.(*codec.Disposition); ok && d.State.Outcome == codec.Accepted {
				text = text[:len(text)-1] // those of one read are joined
				return
			}
			again := codec.AppendFrame(nil, c.channel, c.body, 0)
			f, _, err := codec.SplitFrame(again, len(again))
			if err == nil {
				_, _, err = f.Parse()
			}
			text = append(text, string(again))
			if err != nil {
				t.Fatalf("%+v is written as %q: %v", c.body, again, err)
			}
		}
	}
	for r.read(add) == nil {
	}
	return text
}

// The frames do not depend on how the bytes arrive.
func FuzzFrames(f *testing.F) {
	const part = "\x00\x53\x75\xa0\x01x"
	var seed []byte
	for _, p := range []codec.Performative{
		&codec.Open{ContainerID: "c", Offered: []string{"a", "b"}}, &codec.Begin{},
		&codec.Attach{Name: "n", Target: &codec.Terminus{Kind: codec.Coordinator},
			Source: &codec.Terminus{Kind: codec.Source, Address: "q", Outcomes: []string{"x"},
				DefaultOutcome: codec.State{Outcome: codec.Modified, DeliveryFailed: true}}},
		&codec.Flow{Handle: codec.Some(1), Drain: true},
		&codec.Transfer{DeliveryID: codec.Some(1), More: true}, &codec.Transfer{},
		&codec.Disposition{State: codec.State{Outcome: codec.Rejected, Transaction: "t",
			Error: codec.Errorf(codec.NotFound, "why")}},
		&codec.Detach{}, &codec.End{}, &codec.Close{}, &codec.SASLInit{Mechanism: "PLAIN"},
	} {
		one := append(codec.AppendFrame(nil, 0, p, len(part)), part...)
		seed = append(seed, one...)
		f.Add(one)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, input []byte) {
		input = append([]byte(codec.AMQPHeader), input...)
		whole := readAll(t, bytes.NewReader(input))
		parts := readAll(t, iotest.OneByteReader(bytes.NewReader(input)))
		if !slices.Equal(whole, parts) {
			t.Fatalf("at once: %q\nbyte by byte: %q", whole, parts)
		}
	})
}
