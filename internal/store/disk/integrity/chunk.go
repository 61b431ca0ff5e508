package integrity

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
)

// Pebble's write-ahead logs and manifests consist of records, which are split into chunks. A chunk
// lies within one block of 32 KiB. Its header has a checksum (4 bytes), the payload length (2), and
// a type (1) that says which part of a record it is. In a log, the header also has the log's number
// (4), which identifies leftovers in a recycled file, and the offset up to which the log was
// durable (8). The end of a block is padded with zeros. Pebble's package record has the details.

const chunkBlock = 32 << 10

// headerSizes is the size of a chunk's header, by chunk type.
var headerSizes = [...]int{1: 7, 2: 7, 3: 7, 4: 7, 5: 11, 6: 11, 7: 11, 8: 11, 9: 19, 10: 19,
	11: 19, 12: 19}

const (
	typeTrailer = 5  // the type of the chunk that ends a log; it has the number of the next log
	numberAt    = 7  // offset of the log's number in a chunk
	durableAt   = 11 // offset of the durable length
	trailerSize = 11 // the trailer has no payload
	paddedBelow = 19 // a shorter remainder of a block may be padding
)

// chunkStatus classifies the bytes at an offset of a log or manifest.
type chunkStatus int

const (
	chunkValid   chunkStatus = iota // a chunk with a correct checksum
	chunkPadding                    // zeros up to the end of the block
	chunkEnd                        // the end of a log
	chunkBad                        // none of these
)

// chunk is a part of a record.
type chunk struct {
	size        int // including the header
	first, last bool
	bytes       []byte
	durable     int64 // the log's durable length when the chunk was written; 0 if not recorded
}

// chunkAt parses the chunk at the start of b, which is the rest of a block. num is the number of
// the log, or 0 for a manifest.
func chunkAt(b []byte, num uint32) (chunk, chunkStatus) {
	if len(b) < paddedBelow && allZero(b) {
		return chunk{}, chunkPadding
	}
	if len(b) < 7 || b[6] == 0 || int(b[6]) >= len(headerSizes) {
		return chunk{}, chunkBad
	}
	head := headerSizes[b[6]]
	end := head + int(binary.LittleEndian.Uint16(b[4:]))
	if end > len(b) {
		return chunk{}, chunkBad
	}
	if head > numberAt {
		switch n := binary.LittleEndian.Uint32(b[numberAt:]); {
		case n == num+1 && b[6] == typeTrailer && end == trailerSize:
			return chunk{size: end}, chunkEnd
		case n != num:
			return chunk{}, chunkBad
		}
	}
	if binary.LittleEndian.Uint32(b) != masked(crc32.Checksum(b[6:end], castagnoli)) {
		return chunk{}, chunkBad
	}
	part := (b[6] - 1) % 4 // full, first, middle, last
	c := chunk{size: end, first: part < 2, last: part == 0 || part == 3, bytes: b[head:end]}
	if head > durableAt {
		c.durable = int64(min(binary.LittleEndian.Uint64(b[durableAt:]), 1<<62))
	}
	return c, chunkValid
}

func allZero(b []byte) bool {
	return !slices.ContainsFunc(b, func(x byte) bool { return x != 0 })
}

// IntactTo reports whether a log or manifest is intact up to length. If not, at is the offset of
// the damage.
func IntactTo(r io.Reader, num uint32, length int64) (at int64, ok bool, err error) {
	block := make([]byte, chunkBlock)
	for at < length {
		n, err := io.ReadFull(r, block)
		if n == 0 {
			if err == io.EOF {
				err = nil
			}
			return at, false, err
		}
		if err != nil && err != io.ErrUnexpectedEOF {
			return at, false, err
		}
		for b := block[:n]; len(b) > 0 && at < length; {
			c, v := chunkAt(b, num)
			switch v {
			case chunkBad:
				return at, false, nil
			case chunkEnd:
				return at, at+int64(c.size) >= length, nil
			case chunkPadding:
				c.size = len(b)
			case chunkValid:
			}
			b = b[c.size:]
			at += int64(c.size)
		}
	}
	return at, true, nil
}

// fixFlippedBit corrects a single flipped bit in the chunk at the start of b, and reports whether
// that made the chunk valid.
func fixFlippedBit(b []byte, num uint32) bool {
	for bit := range 8 * min(len(b), headerSizes[len(headerSizes)-1]) {
		b[bit/8] ^= 1 << (bit % 8)
		if _, v := chunkAt(b, num); v == chunkValid {
			return true
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
	if len(b) < 7 {
		return false
	}
	// The change that a flipped bit makes to a CRC depends only on the bit's position.
	end := 6
	if t := int(b[6]); t < len(headerSizes) {
		end = headerSizes[t] + int(binary.LittleEndian.Uint16(b[4:]))
	}
	if end <= 6 || end > len(b) {
		return false
	}
	difference := crc32.Checksum(b[6:end], castagnoli) ^ unmasked(binary.LittleEndian.Uint32(b))
	var effect [8]uint32 // of flipping each bit of byte i
	for bit := range effect {
		effect[bit] = castagnoli[1<<bit]
	}
	for i := end - 1; i >= 6; i-- {
		for bit, c := range effect {
			if c == difference {
				b[i] ^= 1 << bit
				_, v := chunkAt(b, num)
				return v == chunkValid
			}
			effect[bit] = castagnoli[byte(c)] ^ c>>8
		}
	}
	return false
}
