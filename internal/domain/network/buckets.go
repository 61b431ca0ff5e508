package network

import (
	"hash/crc32"
)

// MinOrderTime is the lowest value of Message.Arrival that is an order time: the position of a
// queue's message in its group; see package broker/network/groups.
const MinOrderTime = 1 << 62

// Bucket is one of the 256 classes of message groups whose ownership is tracked across a network.
// BucketOf is part of the protocol: all brokers must compute the same results.
type Bucket uint8

// BucketOf returns the bucket of a JMSXGroupID.
func BucketOf(group string) Bucket { return Bucket(crc32.ChecksumIEEE([]byte(group))) }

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
