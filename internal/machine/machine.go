// Package machine tells what the process may use of the machine that it runs on.
package machine

import (
	"math"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Memory is what the process may take.
type Memory struct {
	Bytes  int64 // 0 when it cannot be told
	Cgroup bool  // it is the limit of a container or service, which is less than the machine has
}

// Available gives the memory as it was at the first call.
var Available = sync.OnceValue(func() Memory {
	return least(memlimit.FromSystem, memlimit.FromCgroup)
})

func least(system, cgroup memlimit.Provider) Memory {
	all, limit := known(system), known(cgroup)
	if limit > 0 && (all == 0 || limit < all) {
		return Memory{Bytes: limit, Cgroup: true}
	}
	return Memory{Bytes: all}
}

// known gives 0 where there is no limit, or none can be read.
func known(p memlimit.Provider) int64 {
	n, err := p()
	if err != nil || n > math.MaxInt64 {
		return 0
	}
	return int64(n)
}

// Buffers have their full sizes from roomyBytes on, and are halved shrinkMost times at most.
const (
	roomyBytes = 2 << 30
	shrinkMost = 4
)

// Shrink is how often the sizes of buffers are to be halved so that they fit, from 0 to 4.
func (m Memory) Shrink() (times uint) {
	for m.Bytes > 0 && m.Bytes<<times < roomyBytes && times < shrinkMost {
		times++
	}
	return times
}
