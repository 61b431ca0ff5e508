package metrics

import (
	"cmp"
	"slices"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

type destination = operate.Destination

// exporterColumns are the attributes of a queue's or topic's MBean, named as by the JMX exporter.
var exporterColumns = []column[destination]{
	{"queue_size", gauge, "Messages, including those in flight.",
		func(d *destination) float64 { return float64(d.Size) }},
	{"enqueue_count", counter, "Messages enqueued.",
		func(d *destination) float64 { return float64(d.Enqueued) }},
	{"dequeue_count", counter, "Messages dequeued.",
		func(d *destination) float64 { return float64(d.Dequeued) }},
	{"dispatch_count", counter, "Messages dispatched.",
		func(d *destination) float64 { return float64(d.Dispatched) }},
	{"forward_count", counter, "Messages forwarded to peers.",
		func(d *destination) float64 { return float64(d.Forwarded) }},
	{"expired_count", counter, "Messages that expired.",
		func(d *destination) float64 { return float64(d.Expired) }},
	{"in_flight_count", gauge, "Messages dispatched and not yet acknowledged.",
		func(d *destination) float64 { return float64(d.Unacknowledged) }},
	{"consumer_count", gauge, "Consumers, including bridges and offline durable subscriptions.",
		func(d *destination) float64 { return float64(d.Subscriptions) }},
	{"producer_count", gauge, "Producers.",
		func(d *destination) float64 { return float64(d.Producers) }},
	{"memory_usage_byte_count", gauge, "Size of the messages in memory.",
		func(d *destination) float64 { return float64(d.MemoryBytes) }},
	{"memory_limit", gauge, "Its own memory limit in bytes, or else the broker's.",
		func(d *destination) float64 { return float64(d.MemoryLimitBytes) }},
	{"memory_percent_usage", gauge, "Used percent of that limit.",
		func(d *destination) float64 {
			return float64(operate.Percent(d.MemoryBytes, d.MemoryLimitBytes))
		}},
	{"average_enqueue_time", gauge, "Mean time from arrival to dispatch, in ms.",
		func(d *destination) float64 { return d.EnqueueMs.Average() }},
	{"min_enqueue_time", gauge, "Shortest time from arrival to dispatch, in ms.",
		func(d *destination) float64 { return float64(d.EnqueueMs.Min) }},
	{"max_enqueue_time", gauge, "Longest time from arrival to dispatch, in ms.",
		func(d *destination) float64 { return float64(d.EnqueueMs.Max) }},
	{"average_message_size", gauge, "Mean size of the enqueued messages, in bytes.",
		func(d *destination) float64 { return float64(int64(d.MessageBytes.Average())) }},
	{"min_message_size", gauge, "Size of the smallest enqueued message, in bytes.",
		func(d *destination) float64 { return float64(d.MessageBytes.Min) }},
	{"max_message_size", gauge, "Size of the largest enqueued message, in bytes.",
		func(d *destination) float64 { return float64(d.MessageBytes.Max) }},
	{"blocked_sends", counter, "Sends that flow control has blocked.",
		func(d *destination) float64 { return float64(d.BlockedSends) }},
	{"total_blocked_time", counter, "Time for which sends were blocked, in ms.",
		func(d *destination) float64 { return float64(d.BlockedMs) }},
	{"average_blocked_time", gauge, "Mean time for which a blocked send waited, in ms.",
		(*destination).AverageBlockedMs},
	{"store_message_size", gauge, "Size of the messages in the store, in bytes.",
		func(d *destination) float64 { return float64(d.StoredBytes) }},
	{"network_enqueues", counter, "Messages received from peers.",
		func(d *destination) float64 { return float64(d.Received) }},
	{"network_dequeues", counter, "Messages forwarded to peers.",
		func(d *destination) float64 { return float64(d.Forwarded) }},
	{"dlq", gauge, "1 if a dead letter strategy sends to it.",
		func(d *destination) float64 { return flag(d.GetsDeadLetters) }},
}

var exporterQueueColumns = []column[destination]{
	{"paused", gauge, "1 while the queue is paused.",
		func(d *destination) float64 { return flag(d.Paused) }},
}

var queueColumns = []column[destination]{
	{"oldest_message_seconds", gauge, "Age of the oldest message, waiting or in flight.",
		func(d *destination) float64 { return seconds(d.OldestMs) }},
}

// keptColumns are for the queues with keepConsumed.
var keptColumns = []column[destination]{
	{"messages", gauge, "Consumed messages that the queue keeps.",
		func(d *destination) float64 { return float64(d.Kept.Messages) }},
	{"bytes", gauge, "Size of the consumed messages in the store.",
		func(d *destination) float64 { return float64(d.Kept.Bytes) }},
	{"omitted_total", counter, "Consumed messages that were not kept for lack of room.",
		func(d *destination) float64 { return float64(d.Kept.Omitted) }},
	{"evicted_total", counter, "Consumed messages that were deleted before their time.",
		func(d *destination) float64 { return float64(d.Kept.Evicted) }},
}

func writeDestinations(t *text, page *operate.DestinationPage) {
	t.single("hopwire_destinations_omitted", gauge, "Queues and topics beyond the limit of a scrape.",
		float64(page.Total-len(page.Items)))
	var queues, topics []row[destination]
	for i := range page.Items {
		d := &page.Items[i]
		if r := (row[destination]{labels("destination", d.PhysicalName), d}); d.Kind == operate.Queue {
			queues = append(queues, r)
		} else {
			topics = append(topics, r)
		}
	}
	writeTable(t, "activemq_queue_", exporterColumns, queues)
	writeTable(t, "activemq_queue_", exporterQueueColumns, queues)
	writeTable(t, "activemq_topic_", exporterColumns, topics)
	writeTable(t, "hopwire_queue_", queueColumns, queues)
	keepsNone := func(r row[destination]) bool { return r.of.Kept == nil || r.of.Kept.PeriodMs == 0 }
	writeTable(t, "hopwire_queue_kept_", keptColumns,
		slices.DeleteFunc(slices.Clone(queues), keepsNone))

	// These have samples only for the destinations that are affected.
	t.family("hopwire_queue_waiting", gauge, "1 for each reason for which a queue's messages wait.")
	for _, r := range queues {
		for _, reason := range slices.Compact(slices.Sorted(slices.Values(r.of.Waits))) {
			t.sample(labels("destination", r.of.PhysicalName, "reason", reason), 1)
		}
	}
	t.family("hopwire_destination_attention", gauge, "1 for a destination that needs attention.")
	for i := range page.Items {
		if d := &page.Items[i]; d.Attention != "" {
			t.sample(labels("destination", d.PhysicalName, "kind", string(d.Kind), "severity",
				d.Attention), 1)
		}
	}
	t.family("hopwire_destination_blocked_sends", gauge, "Sends that flow control is blocking now.")
	for i := range page.Items {
		if d := &page.Items[i]; d.Parked > 0 {
			t.sample(labels("destination", d.PhysicalName, "kind", string(d.Kind)), float64(d.Parked))
		}
	}
}

var durableColumns = []column[manage.Subscription]{
	{"messages", gauge, "Messages of a durable subscription, including those in flight.",
		func(s *manage.Subscription) float64 { return float64(s.Size) }},
	{"online", gauge, "1 while a durable subscription has a consumer.",
		func(s *manage.Subscription) float64 { return flag(s.Consumer != "") }},
}

func writeDurables(t *text, all []manage.Subscription) {
	slices.SortStableFunc(all, func(x, y manage.Subscription) int {
		return cmp.Compare(y.Size, x.Size)
	})
	listed := all[:min(len(all), MaxDurables)]
	t.single("hopwire_durables_omitted", gauge, "Durable subscriptions beyond the limit of a scrape.",
		float64(len(all)-len(listed)))
	writeTable(t, "hopwire_durable_", durableColumns,
		distinct(listed, func(s *manage.Subscription) string {
			return labels("client_id", s.ClientID, "subscription", s.Name, "destination", s.Destination)
		}))
}
