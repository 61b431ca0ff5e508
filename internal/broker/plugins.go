package broker

import (
	"hopwire/internal/broker/plugin"
	"hopwire/internal/broker/plugin/brokerpath"
	"hopwire/internal/broker/plugin/headers"
	"hopwire/internal/broker/plugin/inactive"
	"hopwire/internal/broker/plugin/logging"
	"hopwire/internal/broker/plugin/maxdestinations"
	"hopwire/internal/broker/plugin/redelivery"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/broker/plugin/separator"
	"hopwire/internal/broker/plugin/slowconsumer"
	"hopwire/internal/broker/plugin/statistics"
	"hopwire/internal/broker/plugin/timestamp"
	"hopwire/internal/broker/plugin/wildcards"
)

// plugins returns the plugins of a broker in the order in which they start. Interceptors and
// handlers run in this order too.
func (o *Options) plugins() (list []plugin.Plugin) {
	m := &o.MessagePlugins
	if m.PathSeparator != "" { // first, so that the others see the final names
		list = append(list, separator.Plugin{Separator: m.PathSeparator})
	}
	if m.Logging != nil {
		list = append(list, logging.New(*m.Logging))
	}
	if m.Wildcards != nil { // before any that creates destinations
		list = append(list, &wildcards.Plugin{Rules: m.Wildcards})
	}
	list = append(list, &maxdestinations.Plugin{})
	if m.ForcePersistent != nil {
		list = append(list, headers.ForceMode{Persistent: *m.ForcePersistent})
	}
	if m.BrokerPathProperty != "" {
		list = append(list, brokerpath.New(m.BrokerPathProperty))
	}
	if o.TimeStamping != nil {
		list = append(list, timestamp.New(o.TimeStamping))
	}
	list = append(list, &headers.Strategy{})
	list = append(list, o.schedulerPlugins()...)
	if o.Statistics {
		list = append(list, statistics.New(o.DataDirectory, o.Connectors))
	}
	list = append(list, inactive.New(o.PurgePeriod, o.MaxPurgedPerSweep), &slowconsumer.Plugin{})
	return append(list, o.Plugins...)
}

func (o *Options) schedulerPlugins() []plugin.Plugin {
	if o.Scheduler == nil {
		return []plugin.Plugin{scheduler.Off{}}
	}
	s := scheduler.New(o.Scheduler, o.JobEncoding)
	if o.Scheduler.Redelivery == nil {
		return []plugin.Plugin{s}
	}
	return []plugin.Plugin{s, redelivery.New(o.Scheduler.Redelivery, s)}
}
