package configcheck

import (
	"fmt"

	"hopwire/internal/base/plural"
	"hopwire/internal/config"
	"hopwire/internal/setup/settings"
)

// memoryLimit finds a memoryUsage that differs from the limit in ActiveMQ, given its Java heap.
func memoryLimit(b *config.Broker) []Finding {
	l := b.Usage.Memory
	asked, counted := settings.JavaHeap(l.Heap)
	f := Finding{Level: Differs, Rule: JavaHeap, Pos: l.Heap.Pos,
		Fix: "give <memoryUsage> the limit that you want, in bytes"}
	limit := settings.MemoryLimit(l, settings.NominalHeap())
	switch {
	case l.Percent > 0 && counted < asked:
		f.Text = fmt.Sprintf("Java's heap of %s is more than half of this machine's memory",
			plural.Bytes(asked))
		f.Consequence = fmt.Sprintf("memoryUsage is %s here, and %s in ActiveMQ", plural.Bytes(limit),
			plural.Bytes(asked/100*int64(l.Percent)))
	case asked > 0 && l.Bytes > asked && !l.Default:
		f.Text = fmt.Sprintf("memoryUsage is more than Java's heap of %s", plural.Bytes(asked))
		f.Consequence = fmt.Sprintf("Hopwire uses up to %s for messages, while ActiveMQ lowers the "+
			"limit to 70 %% of its heap", plural.Bytes(limit))
	default:
		return nil
	}
	return []Finding{f}
}
