package network

import (
	"hash/crc32"
	"hash/fnv"

	"hopwire/internal/domain/message"
)

// Bucket is one of the 256 classes of message groups whose ownership is tracked across a network.
// BucketOf and Score are part of the protocol: all brokers must compute the same results.
type Bucket uint8

// BucketOf returns the bucket of a JMSXGroupID.
func BucketOf(group string) Bucket { return Bucket(crc32.ChecksumIEEE([]byte(group))) }

// Score ranks brokers for the bucket, differently for each bucket (rendezvous hashing).
func (b Bucket) Score(id message.BrokerID) uint32 {
	h := fnv.New64a()
	_, _ = h.Write(append([]byte{byte(b)}, id...)) // never fails
	x := h.Sum64()
	for range 2 { // ids often differ only in their last letter, which FNV spreads poorly
		x = (x ^ x>>32) * 0x9e3779b97f4a7c15
	}
	return uint32(x >> 32)
}

// Buckets is a set of buckets.
type Buckets [32]byte

// Has reports whether b is in the set.
func (s *Buckets) Has(b Bucket) bool { return s[b/8]&(1<<(b%8)) != 0 }

// Add puts b into the set.
func (s *Buckets) Add(b Bucket) { s[b/8] |= 1 << (b % 8) }

// Join adds all buckets of another set.
func (s *Buckets) Join(other Buckets) {
	for i := range s {
		s[i] |= other[i]
	}
}
