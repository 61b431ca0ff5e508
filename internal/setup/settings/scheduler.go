package settings

import (
	"cmp"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store/disk"
)

// Scheduler returns the options of the scheduler, or nil if the broker has none. A broker without a
// store keeps jobs in memory, so they may take no more than memoryUsage there.
func Scheduler(c *config.Broker) *policy.Scheduler {
	if c.Scheduler == nil {
		return nil
	}
	s, l := *c.Scheduler, c.Usage.Jobs
	s.Zone, s.LimitBytes = cmp.Or(s.Zone, time.Local), limit(l, fallbackDiskBytes)
	switch memory := MemoryLimit(c.Usage.Memory, NominalHeap()); {
	case !c.Persistence.Memory && l.Percent > 0:
		s.LimitBytes = limit(l, cmp.Or(disk.Capacity(c.Persistence.Directory), fallbackDiskBytes))
	case c.Persistence.Memory && memory > 0:
		s.LimitBytes = min(cmp.Or(s.LimitBytes, memory), memory)
	}
	return &s
}
