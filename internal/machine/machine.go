// Package machine tells what the process may use of the machine that it runs on.
package machine

import (
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"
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
	return least(memlimit.FromSystem, memlimit.FromCgroup, memoryHigh(os.DirFS("/")))
})

func least(system memlimit.Provider, cgroup ...memlimit.Provider) Memory {
	m := Memory{Bytes: known(system)}
	for _, p := range cgroup {
		if limit := known(p); limit > 0 && (m.Bytes == 0 || limit < m.Bytes) {
			m = Memory{Bytes: limit, Cgroup: true}
		}
	}
	return m
}

// memoryHigh provides the lowest memory.high (systemd's MemoryHigh) of the process's cgroup and its
// ancestors. Above it the kernel throttles the process. Only cgroup v2 has that limit.
func memoryHigh(root fs.FS) memlimit.Provider {
	return func() (lowest uint64, err error) {
		groups, err := fs.ReadFile(root, "proc/self/cgroup")
		if err != nil {
			return 0, err
		}
		_, group, found := strings.Cut("\n"+string(groups), "\n0::")
		if !found {
			return 0, memlimit.ErrNoLimit
		}
		group, _, _ = strings.Cut(group, "\n")
		for group = path.Clean("/" + group); ; group = path.Dir(group) {
			text, _ := fs.ReadFile(root, path.Join("sys/fs/cgroup", group, "memory.high"))
			n, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64) // "max" is no limit
			if err == nil && (lowest == 0 || n < lowest) {
				lowest = n
			}
			if group == "/" {
				return lowest, nil
			}
		}
	}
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
