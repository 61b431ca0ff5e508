package statistics

import (
	"cmp"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

func enqueueTimes(t core.Summary) []message.Property {
	return []message.Property{
		{Name: "averageEnqueueTime", Value: t.Average()},
		{Name: "maxEnqueueTime", Value: float64(t.Max)},
		{Name: "minEnqueueTime", Value: float64(t.Min)},
	}
}

func (p *Plugin) ofBroker() []message.Property {
	h := p.host
	var size, bytes, enqueued, inFlight, producers, consumers, cached int64
	for d := range h.Dests.Named() {
		producers += int64(d.ProducerCount)
		consumers += int64(d.SubscriptionCount())
		inFlight += d.Unacknowledged()
		bytes, enqueued = bytes+d.Counts.Sizes.Sum, enqueued+d.Counts.Enqueued
		if d.Queue != nil {
			size += d.Queue.Len()
			cached += d.Queue.Resident()
		}
	}
	memory, storeUsed := h.Dests.Memory, h.Journal.Storage().Space().UsedBytes
	tempUsed, tempLimit := h.Dests.Temp.Status().DiskBytes, h.Dests.Temp.LimitBytes()
	return append([]message.Property{
		{Name: "brokerName", Value: h.Name},
		{Name: "brokerId", Value: string(h.ID)},
		{Name: "size", Value: size},
		{Name: "enqueueCount", Value: h.Counts.Enqueued},
		{Name: "dequeueCount", Value: h.Counts.Dequeued},
		{Name: "dispatchCount", Value: h.Counts.Dispatched},
		{Name: "expiredCount", Value: h.Counts.Expired},
		{Name: "inflightCount", Value: inFlight},
		{Name: "averageMessageSize", Value: average(bytes, enqueued)},
		{Name: "messagesCached", Value: cached},
		{Name: "memoryPercentUsage", Value: int32(memory.Percent())},
		{Name: "memoryUsage", Value: memory.Used()},
		{Name: "memoryLimit", Value: memory.Limit()},
		{Name: "storePercentUsage", Value: percent(storeUsed, h.Ingress.StoreLimitBytes())},
		{Name: "storeUsage", Value: storeUsed},
		{Name: "storeLimit", Value: h.Ingress.StoreLimitBytes()},
		{Name: "tempPercentUsage", Value: percent(tempUsed, tempLimit)},
		{Name: "tempUsage", Value: tempUsed},
		{Name: "tempLimit", Value: tempLimit},
		{Name: "consumerCount", Value: consumers},
		{Name: "producerCount", Value: producers},
		{Name: "openwire", Value: h.URL},
		{Name: "stomp", Value: p.connectors["stomp"]},
		{Name: "ssl", Value: p.connectors["ssl"]},
		{Name: "stomp+ssl", Value: p.connectors["stomp+ssl"]},
		{Name: "vm", Value: "vm://" + h.Name},
		{Name: "dataDirectory", Value: p.dataDirectory},
	}, enqueueTimes(h.Counts.EnqueueMs)...)
}

func (p *Plugin) ofDestination(d *dest.Destination) []message.Property {
	h := p.host
	var size, cached int64
	if d.Queue != nil {
		size, cached = d.Queue.Len(), d.Queue.Resident()
	}
	return append([]message.Property{
		{Name: "brokerName", Value: h.Name},
		{Name: "brokerId", Value: string(h.ID)},
		{Name: "destinationName", Value: d.Name.String()},
		{Name: "size", Value: size},
		{Name: "enqueueCount", Value: d.Counts.Enqueued},
		{Name: "dequeueCount", Value: d.Counts.Dequeued},
		{Name: "dispatchCount", Value: d.Counts.Dispatched},
		{Name: "expiredCount", Value: d.Counts.Expired},
		{Name: "inflightCount", Value: d.Unacknowledged()},
		{Name: "messagesCached", Value: cached},
		{Name: "averageMessageSize", Value: average(d.Counts.Sizes.Sum, d.Counts.Enqueued)},
		{Name: "memoryPercentUsage", Value: int32(d.Usage.Percent())},
		{Name: "memoryUsage", Value: d.Usage.Used()},
		{Name: "memoryLimit", Value: cmp.Or(d.Usage.Limit(), h.Dests.Memory.Limit())},
		{Name: "consumerCount", Value: int64(d.SubscriptionCount())},
		{Name: "producerCount", Value: int64(d.ProducerCount)},
	}, enqueueTimes(d.Counts.EnqueueMs)...)
}

func (p *Plugin) ofConsumer(c *consumer.Consumer) []message.Property {
	info, stats := c.Info(), c.Stats()
	selectorProperty := message.Property{Name: "selector"} // null without a selector
	if info.Selector != "" {
		selectorProperty.Value = info.Selector
	}
	return []message.Property{
		{Name: "brokerName", Value: p.host.Name},
		{Name: "brokerId", Value: string(p.host.ID)},
		{Name: "destinationName", Value: info.Destination.Name},
		{Name: "clientId", Value: c.Conn().ClientID},
		{Name: "connectionId", Value: string(c.Conn().ID)},
		{Name: "sessionId", Value: info.ID.Session},
		selectorProperty,
		{Name: "enqueueCounter", Value: stats.Dispatched + stats.Pending},
		{Name: "dequeueCounter", Value: stats.Acknowledged},
		{Name: "dispatchedCounter", Value: stats.Dispatched},
		{Name: "dispatchedQueueSize", Value: stats.InFlight},
		{Name: "prefetchSize", Value: int32(c.Prefetch())},
		{Name: "maximumPendingMessageLimit", Value: info.MaximumPendingMessageLimit},
		{Name: "exclusive", Value: info.Exclusive},
		{Name: "retroactive", Value: info.Retroactive},
		{Name: "slowConsumer", Value: stats.Slow},
	}
}

func average(sum, n int64) int64 {
	if n == 0 {
		return 0
	}
	return sum / n
}

func percent(part, whole int64) int32 { return int32(average(part*100, whole)) }
