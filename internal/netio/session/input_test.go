package session

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
)

// frameSource is a Source of frames that begin with their size. It is its own FrameBudget.
type frameSource struct {
	io.Reader
	taken []int
}

func (*frameSource) Trusted() bool              { return true }
func (*frameSource) Restrained() bool           { return false }
func (s *frameSource) FrameBudget() FrameBudget { return s }
func (*frameSource) Came(int)                   {}

func (s *frameSource) Take(n, _ int) error {
	s.taken = append(s.taken, n)
	return nil
}

func sizedFrame(seed byte, size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b) // it never fails
	binary.BigEndian.PutUint32(b, uint32(size))
	return b
}

// readSizedFrame returns the next frame, if it is the only one of its read.
func readSizedFrame(t *testing.T, in *Input) (frame []byte) {
	t.Helper()
	err := in.ReadFrames(func(buf []byte) (used, size int, err error) {
		if cap(buf) > len(buf) {
			t.Fatalf("the parser can reach %d bytes that have not arrived", cap(buf)-len(buf))
		}
		size = int(binary.BigEndian.Uint32(buf))
		if len(buf) < size {
			return 0, size, nil
		}
		frame = bytes.Clone(buf[:size])
		return size, 0, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func TestInputsThatShareBuffersKeepTheirFramesApart(t *testing.T) {
	sources := []*frameSource{{}, {}}
	inputs := []*Input{NewInput(sources[0]), NewInput(sources[1])}
	sizes := []int{maxInput, maxInput + 1, 100, 2 * maxInput, 2*maxInput + 1, maxPooledInput,
		maxPooledInput + 1, maxInput - 1, 3 * maxInput}
	for n, size := range sizes {
		for i, in := range inputs {
			want := sizedFrame(byte(2*n+i), size)
			sources[i].Reader = bytes.NewReader(want)
			if !bytes.Equal(readSizedFrame(t, in), want) {
				t.Errorf("input %d changes a frame of %d bytes", i, size)
			}
		}
	}
}

func TestEachPoolHasOneCapacityOfAtMostAQuarterMore(t *testing.T) {
	capacities := map[*sync.Pool]int{}
	for size := maxInput; size <= maxPooledInput; size += 1 << 10 {
		for _, n := range []int{size, min(size+1, maxPooledInput)} {
			pool, capacity := poolOf(n)
			capacities[pool] = cmp.Or(capacities[pool], capacity)
			if capacity != capacities[pool] || capacity < n || capacity > n+n/4 {
				t.Fatalf("%d bytes get a capacity of %d, in a pool of %d", n, capacity, capacities[pool])
			}
		}
	}
}

func TestAFrameGetsItsMemoryAtOnceOnlyAfterOneOfHalfItsSize(t *testing.T) {
	source := &frameSource{}
	in := NewInput(source)
	for _, c := range []struct{ size, first int }{
		{1 << 20, 4 * maxInput},
		{2 << 20, 2 << 20},
		{4<<20 + 1, 4 << 20},
		{maxExpected, maxExpected},
		{maxExpected + 1, maxExpected},
	} {
		source.Reader = bytes.NewReader(sizedFrame(0, c.size))
		source.taken = nil
		readSizedFrame(t, in)
		if slices.Index(source.taken, c.first-maxInput) != 0 {
			t.Errorf("a frame of %d bytes takes %v, want %d first", c.size, source.taken,
				c.first-maxInput)
		}
	}
}
