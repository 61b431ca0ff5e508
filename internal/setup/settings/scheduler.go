package settings

import (
	"cmp"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/domain/policy"
)

// Scheduler returns the options of the scheduler, or nil if the broker has none. A broker without a
// store keeps jobs in memory, so they may take no more than memoryUsage there.
func Scheduler(c *config.Broker, capacity DiskCapacity) *policy.Scheduler {
	if c.Scheduler == nil {
		return nil
	}
	s := *c.Scheduler
	s.Zone = cmp.Or(s.Zone, time.Local)
	s.LimitBytes = diskLimit(c, capacity, c.Usage.Jobs, c.Persistence.Directory)
	if memory := MemoryLimit(c.Usage.Memory, NominalHeap()); c.Persistence.Memory && memory > 0 {
		s.LimitBytes = min(cmp.Or(s.LimitBytes, memory), memory)
	}
	return &s
}
