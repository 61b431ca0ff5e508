package sim

import (
	"hopwire/internal/bridge"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/network"
)

// Observer receives what one process of a broker passes to its management: the events of the core
// and of the bridges, and the peers' commands for surveys.
type Observer struct {
	Core   func(event.Event)
	Bridge func(bridge.Event)
	Survey func(from *network.Channel, text string)
}

// Observe makes each process that starts from now on report to the Observer that attach returns.
// attach is called when the process has its core and its connectors.
func (w *World) Observe(attach func(*Node) *Observer) { w.attach = attach }

func (p *process) onSurvey(from *network.Channel, text string) {
	if p.observer != nil {
		p.observer.Survey(from, text)
	}
}
