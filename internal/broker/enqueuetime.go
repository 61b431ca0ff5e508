package broker

import "hopwire/internal/message"

// enqueueTimes measures how long messages were at the broker when they were dispatched, in ms.
type enqueueTimes struct{ count, sum, least, most int64 }

func (t *enqueueTimes) add(ms int64) {
	if t.count == 0 || ms < t.least {
		t.least = ms
	}
	t.count, t.sum, t.most = t.count+1, t.sum+ms, max(t.most, ms)
}

func (t *enqueueTimes) properties() []message.Property {
	return []message.Property{
		{Name: "averageEnqueueTime", Value: float64(t.sum) / float64(max(1, t.count))},
		{Name: "maxEnqueueTime", Value: float64(t.most)},
		{Name: "minEnqueueTime", Value: float64(t.least)},
	}
}

// timeDispatch records the enqueue time of a message, if the statistics plugin can be asked for it.
func (b *Broker) timeDispatch(d *destination, m *message.Message) {
	if b.opt.Statistics && m.BrokerInTime > 0 {
		ms := max(0, b.env.Wall()-m.BrokerInTime)
		d.times.add(ms)
		b.times.add(ms)
	}
}
