package bench

import (
	"slices"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// trial is one measurement on one kind of broker.
type trial = func(*lab, broker.Kind) figures

// The loads. InFlight is high enough to keep a broker busy, but too low to make it page out or drop
// messages.
var (
	transient   = load.Options{InFlight: 5000}
	small       = load.Options{InFlight: 5000, Size: 100}
	large       = load.Options{InFlight: 200, Size: 64 << 10}
	crowd       = load.Options{InFlight: 5000, Producers: 10, Consumers: 10}
	fanOut      = load.Options{InFlight: 1000, Consumers: 10, Dest: "topic://"}
	persistent  = load.Options{InFlight: 5000, Persistent: true}
	synced      = load.Options{InFlight: 5000, Persistent: true, Window: 1}
	syncedCrowd = load.Options{InFlight: 5000, Persistent: true, Window: 1,
		Producers: 10, Consumers: 10}
	windowed = load.Options{InFlight: 5000, Persistent: true, Window: 100}
	steady   = load.Options{Rate: 1000}
	trickle  = load.Options{Rate: 100, Persistent: true, Window: 1}
	// shallow has so few messages in flight that even a cold JVM delivers them at once.
	shallow = load.Options{InFlight: 100}
	// lockstep is trickle without the pauses: no message waits behind another.
	lockstep = load.Options{InFlight: 1, Persistent: true, Window: 1}
)

// over returns a trial that runs a load across the given number of bridges.
func over(bridges int, o load.Options) trial {
	return func(l *lab, k broker.Kind) figures {
		return l.run(o, l.chain(slices.Repeat([]broker.Kind{k}, bridges+1)...)...)
	}
}

// alone returns a trial that runs a load on a single broker.
func alone(o load.Options) trial { return over(0, o) }

// hopLatency measures the latency of one hop as half of the latency that two bridges add.
func hopLatency(l *lab, k broker.Kind) figures {
	near, far := alone(steady)(l, k), over(2, steady)(l, k)
	return figures{p50Direct: near[p50], p50Hop: (far[p50] - near[p50]) / 2,
		ofOffered: far[ofOffered]}
}

// trickleOverBridge measures three times as long as other trials, for a median of 300 messages.
func trickleOverBridge(l *lab, k broker.Kind) figures {
	defer func(planned time.Duration) { l.measure = planned }(l.measure)
	l.measure *= 3
	return over(1, trickle)(l, k)
}

// mixed measures the rates over a bridge from ActiveMQ and over a bridge to ActiveMQ.
func mixed(l *lab, k broker.Kind) figures {
	in := l.run(persistent, l.chain(broker.ActiveMQ, k)...)[rate]
	if k == broker.ActiveMQ {
		return figures{rateIn: in, rateOut: in}
	}
	return figures{rateIn: in, rateOut: l.run(persistent, l.chain(k, broker.ActiveMQ)...)[rate]}
}

// idle measures a freshly started broker without load.
func idle(l *lab, k broker.Kind) figures {
	b, took := l.fresh(k)
	defer discard(b)
	<-time.After(l.measure / 2)
	return figures{startTime: millis(took), rss: float64(load.Memory(b.PID())) / 1e6}
}

// meter starts measuring a broker's CPU and memory. The returned function reports the cost since
// then divided by n, including background work that the broker deferred.
func (l *lab) meter(b *broker.Broker) func(n int) figures {
	l.settle(b.PID())
	used, held := load.CPU(b.PID()), load.Memory(b.PID())
	return func(n int) figures {
		grown := load.Memory(b.PID()) - held
		l.settle(b.PID())
		return figures{cpuEach: micros(load.CPU(b.PID())-used) / float64(n),
			rssEach: float64(grown) / 1e3 / float64(n)}
	}
}

func connections(l *lab, k broker.Kind) (f figures) {
	b, _ := l.fresh(k)
	defer discard(b)
	n, cost := 1000/l.shrink, l.meter(b)
	must.OK(l.t, load.Hold(l.step(), l.aim(load.Options{Lanes: n}, b), func() { f = cost(n) }))
	return f
}

// queues measures the cost of a queue. It creates each with one small non-persistent message.
func queues(l *lab, k broker.Kind) figures {
	b, _ := l.fresh(k)
	defer discard(b)
	n, cost := 10_000/l.shrink, l.meter(b)
	l.fill(l.aim(load.Options{Queues: n, Size: 100}, b), n)
	return cost(n)
}

// backlog fills a queue, restarts the broker, and drains the queue.
func backlog(l *lab, k broker.Kind) figures { return l.backlogOf(persistent, k) }

func (l *lab) backlogOf(kind load.Options, k broker.Kind) figures {
	b, _ := l.fresh(k)
	defer discard(b)
	o, n, f := l.aim(kind, b), l.backlog, figures{}
	warmUp := min(n, 30_000)
	l.fill(o, warmUp)
	l.drain(o, warmUp)

	o = l.aim(kind, b)
	cost := l.meter(b)
	f[fillRate] = float64(n) / millis(l.fill(o, n))
	f[rss] = float64(load.Memory(b.PID())) / 1e6
	f[fillCPU] = cost(n)[cpuEach]
	f[restart] = millis(l.start(b))
	cost = l.meter(b)
	f[drainRate] = float64(n) / millis(l.drain(o, n))
	f[drainCPU] = cost(n)[cpuEach]
	return f
}

func (l *lab) fill(o load.Options, n int) time.Duration {
	took, err := load.Fill(l.step(), o, n)
	must.OK(l.t, err)
	return took
}

func (l *lab) drain(o load.Options, n int) time.Duration {
	_, took, err := load.Drain(l.step(), o, n)
	must.OK(l.t, err)
	return took
}
