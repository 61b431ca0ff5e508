package session

import (
	"math/bits"
	"sync"
)

// A large frame is read into a buffer and then copied by its parser. A new buffer for each would
// cost as much again as that copy, for clearing and for garbage collection.

const (
	// maxPooledInput is the size of the largest buffer that is reused. The smallest is maxInput.
	maxPooledInput  = maxInput << pooledDoublings
	pooledDoublings = 7
	// Each doubling has four sizes, so a buffer is at most a quarter larger than is reserved.
	sizesPerDoubling = 4
)

var inputPools [pooledDoublings*sizesPerDoubling + 1]sync.Pool

// poolOf returns the pool for buffers of n bytes and their capacity. The pool is nil for a size
// that has none.
func poolOf(n int) (pool *sync.Pool, capacity int) {
	if n < maxInput || n > maxPooledInput {
		return nil, n
	}
	doublings := bits.Len(uint(n/maxInput)) - 1
	base := maxInput << doublings
	step := base / sizesPerDoubling
	steps := (n - base + step - 1) / step
	return &inputPools[doublings*sizesPerDoubling+steps], base + steps*step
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
