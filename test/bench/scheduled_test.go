package bench

import (
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

// scheduledBacklog schedules messages for tomorrow, and restarts the broker. ActiveMQ gets a
// fiftieth of them, because it syncs each job by itself.
func scheduledBacklog(l *lab, k broker.Kind) figures {
	options := l.options()
	options.Attributes = `schedulerSupport="true"`
	b := broker.New(l.t, k, options)
	l.start(b)
	defer discard(b)
	o, n, f := l.aim(persistent, b), l.backlog, figures{}
	o.Delay = 24 * time.Hour
	if k.Real() {
		n = max(1, n/50)
	}
	cost := l.meter(b)
	f[fillRate] = float64(n) / millis(l.fill(o, n))
	f[rss] = float64(load.Memory(b.PID())) / 1e6
	f[fillCPU] = cost(n)[cpuEach]
	f[restart] = millis(l.start(b))
	return f
}
