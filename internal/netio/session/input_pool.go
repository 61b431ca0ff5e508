package session

import (
	"math/bits"
	"sync"
)

// A large frame is read into a buffer and then copied by its parser. A new buffer for each would
// cost as much again as that copy, for clearing and for garbage collection.

// pooledSizes is how many powers of two have a pool, from maxInput up to 8 MiB.
const pooledSizes = 8

var inputPools [pooledSizes]sync.Pool

// poolOf returns the pool for buffers of n bytes and their capacity. The pool is nil for a size
// that has none.
func poolOf(n int) (pool *sync.Pool, capacity int) {
	class := bits.Len(uint(n-1) / maxInput)
	if n < maxInput || class >= pooledSizes {
		return nil, n
	}
	return &inputPools[class], maxInput << class
}

// takeBuffer returns a buffer of n bytes, which may have the input of another connection.
func takeBuffer(n int) []byte {
	pool, capacity := poolOf(n)
	if pool != nil {
		if b, ok := pool.Get().(*[]byte); ok {
			return (*b)[:n]
		}
	}
	return make([]byte, n, capacity)
}

// returnBuffer takes back the result of takeBuffer.
func returnBuffer(b []byte) {
	if pool, _ := poolOf(len(b)); pool != nil {
		pool.Put(new(b))
	}
}
