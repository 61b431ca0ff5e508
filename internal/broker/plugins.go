package broker

import (
	"hopwire/internal/broker/plugin"
	"hopwire/internal/broker/plugin/inactive"
	"hopwire/internal/broker/plugin/slowconsumer"
	"hopwire/internal/broker/plugin/statistics"
	"hopwire/internal/broker/plugin/timestamp"
)

// plugins returns the plugins of a broker in the order in which they start. Interceptors and
// handlers run in this order too.
func (o *Options) plugins() (list []plugin.Plugin) {
	if o.TimeStamping != nil {
		list = append(list, timestamp.New(o.TimeStamping))
	}
	if o.Statistics {
		list = append(list, statistics.New(o.DataDirectory))
	}
	list = append(list, inactive.New(o.PurgePeriod, o.MaxPurgedPerSweep), &slowconsumer.Plugin{})
	return append(list, o.Plugins...)
}
