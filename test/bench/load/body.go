package load

import (
	"crypto/rand"
	"encoding/binary"
	"time"
)

const (
	stampBytes = 8
	noiseBytes = 256 << 10 // larger than the compression window of a store
)

// epoch is the origin of timestamps, on the monotonic clock.
var epoch = time.Now()

// bodies slices consecutive message bodies from a block of random bytes.
type bodies struct {
	noise    []byte
	size, at int
}

func newBodies(size int) *bodies {
	b := &bodies{noise: make([]byte, noiseBytes+size), size: size}
	rand.Read(b.noise)
	return b
}

// next returns a body that starts with a timestamp. It is valid until the next call.
func (b *bodies) next(stamp time.Time) []byte {
	if b.at += b.size; b.at > noiseBytes {
		b.at = 0
	}
	body := b.noise[b.at : b.at+b.size]
	binary.BigEndian.PutUint64(body, uint64(stamp.Sub(epoch)))
	return body
}

// age is the time since the stamp of a body.
func age(body []byte) time.Duration {
	return time.Since(epoch) - time.Duration(binary.BigEndian.Uint64(body))
}
