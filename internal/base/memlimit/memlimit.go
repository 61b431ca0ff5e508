// Package memlimit finds out how much memory the process may use: that of the machine, or the limit
// of its cgroup or, on Windows, its job object.
package memlimit

import (
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"

	automem "github.com/KimMachineGun/automemlimit/memlimit"
)

// Memory is the memory available to the process.
type Memory struct {
	Bytes  int64 // 0 if unknown
	Cgroup bool  // Bytes is a container's or service's limit, below the machine's memory
}

// Available returns the available memory, as determined at the first call.
var Available = sync.OnceValue(func() Memory {
	return smallest(automem.FromSystem, automem.FromCgroup, memoryHigh(os.DirFS("/")), fromJob)
})

func smallest(system automem.Provider, cgroup ...automem.Provider) Memory {
	m := Memory{Bytes: limitOf(system)}
	for _, p := range cgroup {
		if limit := limitOf(p); limit > 0 && (m.Bytes == 0 || limit < m.Bytes) {
			m = Memory{Bytes: limit, Cgroup: true}
		}
	}
	return m
}

// memoryHigh provides the lowest memory.high (systemd's MemoryHigh) of the process's cgroup and its
// ancestors. Above it the kernel throttles the process. Only cgroup v2 has that limit.
func memoryHigh(root fs.FS) automem.Provider {
	return func() (lowest uint64, err error) {
		groups, err := fs.ReadFile(root, "proc/self/cgroup")
		if err != nil {
			return 0, err
		}
		_, group, found := strings.Cut("\n"+string(groups), "\n0::")
		if !found {
			return 0, automem.ErrNoLimit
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

// limitOf returns a provider's limit, or 0 if there is none or it cannot be read.
func limitOf(p automem.Provider) int64 {
	n, err := p()
	if err != nil || n > math.MaxInt64 {
		return 0
	}
	return int64(n)
}

// Buffers have their full size from fullSizeBytes of memory on, and are halved at most maxShrink
// times.
const (
	fullSizeBytes = 2 << 30
	maxShrink     = 4
)

// Shrink returns how often buffer sizes should be halved to fit this memory, from 0 to 4.
func (m Memory) Shrink() (times uint) {
	for m.Bytes > 0 && m.Bytes<<times < fullSizeBytes && times < maxShrink {
		times++
	}
	return times
}
