package bench

import (
	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

// prioritized is the persistent load with all ten priorities, on a queue with prioritizedMessages.
var prioritized = load.Options{InFlight: 5000, Persistent: true, Priorities: true,
	Dest: "queue://prioritized."}

var cpuOfPlain = quantity{"CPU, of a plain queue's", "%"}

// priorities measures a prioritised queue, and a plain one on the same broker for comparison.
func priorities(l *lab, k broker.Kind) figures {
	plain, f := alone(persistent)(l, k), alone(prioritized)(l, k)
	f[cpuOfPlain] = 100 * f[cpu] / plain[cpu]
	return f
}

func prioritizedBacklog(l *lab, k broker.Kind) figures { return l.backlogOf(prioritized, k) }
