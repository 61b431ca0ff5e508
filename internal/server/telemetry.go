package server

import (
	"os"

	"hopwire/internal/broker"
	"hopwire/internal/manage/telemetry"
)

// setUpSpans makes the core send spans, if the environment asks for them. A fault in the variables
// does not prevent the start, because they are often set for all programs of a cluster.
func (b *Broker) setUpSpans(o *broker.Options) {
	if !b.options.OpenTelemetry {
		return
	}
	config, err := telemetry.ReadConfig(os.Getenv)
	if err != nil {
		b.log.Warn("no spans are sent to OpenTelemetry", "why", err.Error())
	}
	if config == nil {
		return
	}
	for _, why := range config.Ignored {
		b.log.Warn("a variable of OpenTelemetry is ignored", "why", why)
	}
	b.log.Info("sending spans to OpenTelemetry", "collector", config.Collector())
	b.spans = telemetry.New(config, b.config.Name, Version, b.log)
	o.Spans = b.spans.Add
}
