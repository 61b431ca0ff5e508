package metrics

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/bridge"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

func writeIdentity(t *text, s *snapshot) {
	t.family("hopwire_info", gauge, "The broker's name and version.")
	t.sample(labels("broker", s.Status.Broker, "version", s.Status.Version), 1)
	t.single("hopwire_slave", gauge, "1 while the broker waits to start.", flag(s.slave))
}

func writeBroker(t *text, s *snapshot) {
	writeExporterNames(t, s)
	b, c := &s.Status, &s.Counts
	count := func(name, help string, n int64) { t.single("hopwire_"+name, counter, help, float64(n)) }
	level := func(name, help string, n int64) { t.single("hopwire_"+name, gauge, help, float64(n)) }
	t.single("hopwire_uptime_seconds", gauge, "Time since the store was opened.", seconds(b.UptimeMs))
	t.single("hopwire_loop_busy_seconds_total", counter,
		"Time for which the event loop has run. At a rate near 1, more cores do not help.",
		seconds(s.LoopBusyMs))
	count("dispatched_total", "Messages dispatched.", b.Totals.Dispatched)
	count("expired_total", "Messages that expired.", b.Totals.Expired)
	count("dead_letters_total", "Messages moved to a dead letter queue.", b.Totals.DeadLetters)
	count("duplicates_total", "Resent messages that were dropped.", b.Totals.Duplicates)
	count("forwarded_total", "Messages forwarded to peers.", b.Totals.Forwarded)
	count("received_total", "Messages received from peers.", b.Totals.Received)
	level("memory_bytes", "Size of the messages in memory.", b.MemoryBytes)
	level("memory_limit_bytes", "memoryUsage; 0 is no limit.", b.MemoryLimitBytes)
	level("store_bytes", "Size of the store.", b.StoreBytes)
	level("store_limit_bytes", "storeUsage; 0 is no limit.", b.StoreLimitBytes)
	if b.StoreFreeBytes >= 0 {
		level("store_free_bytes", "Free space on the store's disk.", b.StoreFreeBytes)
	}
	level("temp_bytes", "Size of the temp store.", b.TempBytes)
	level("temp_limit_bytes", "tempUsage; 0 is no limit.", b.TempLimitBytes)
	level("scheduled_messages", "Messages that the scheduler holds.", c.Scheduled)
	level("unconsumed_queues", "Queues with messages and without a subscriber.", int64(c.Unconsumed))
	level("prepared_transactions", "Prepared XA branches.", int64(len(b.Transactions)))
	oldest := int64(0)
	for _, x := range b.Transactions {
		oldest = max(oldest, x.SinceMs)
	}
	t.single("hopwire_prepared_transaction_oldest_seconds", gauge,
		"Age of the oldest prepared XA branch.", seconds(oldest))
	writeProblems(t, s.Health.Problems)
	t.family("hopwire_findings", gauge, "Things that need attention, which hopwire explain lists.")
	t.sample(labels("severity", manage.Critical), float64(s.attention.Critical))
	t.sample(labels("severity", manage.Warning), float64(s.attention.Warnings))
	t.sample(labels("severity", manage.Notice), float64(s.attention.Notices))
	writeFindingClasses(t, s.attention.ByClass)
	t.family("hopwire_reasons_total", counter,
		"Messages and commands that were refused, dropped or suppressed, by reason code.")
	for _, r := range b.Reasons {
		t.sample(labels("reason", r.Reason), float64(r.Count))
	}
	writeCertificates(t, b.Certificates)
	writeLimits(t, b.Limits)
}

// writeLimits leaves out the largest users, each of which would begin a new series.
func writeLimits(t *text, list []manage.Limit) {
	rows := distinct(list, func(l *manage.Limit) string {
		return labels("limit", l.Name, "subject", l.Subject)
	})
	writeTable(t, "hopwire_limit_", []column[manage.Limit]{
		{"used", gauge, "Use of something that can run out, in bytes or as a number.",
			func(l *manage.Limit) float64 { return float64(l.Used) }},
		{"capacity", gauge, "The use at which it has run out.",
			func(l *manage.Limit) float64 { return float64(l.Limit) }},
		{"near", gauge, "1 while the limit is a warning or critical.",
			func(l *manage.Limit) float64 {
				return flag(l.Severity == manage.Warning || l.Severity == manage.Critical)
			}},
		{"reached", gauge, "1 while the limit is critical.",
			func(l *manage.Limit) float64 { return flag(l.Severity == manage.Critical) }},
	}, rows)
}

// writeExporterNames writes the Broker MBean as the JMX exporter names it. That calls every
// attribute Total...Count a counter, but most of them are gauges.
func writeExporterNames(t *text, s *snapshot) {
	b, c := &s.Status, &s.Counts
	write := func(name string, k kind, help string, value float64) {
		t.single("activemq_"+name, k, help, value)
	}
	write("connections", gauge, "Open connections.", float64(b.Connections))
	write("connections_total", counter, "Connections since the start.", float64(c.Logins))
	write("enqueue_total", counter, "Messages enqueued.", float64(b.Totals.Enqueued))
	write("dequeue_total", counter, "Messages dequeued.", float64(b.Totals.Dequeued))
	write("message_total", gauge, "Messages in queues.", float64(c.Messages))
	write("consumer_total", gauge, "Consumers.", float64(c.Consumers))
	write("producer_total", gauge, "Producers.", float64(c.Producers))
	write("queues_total", gauge, "Queues.", float64(c.Queues))
	write("topics_total", gauge, "Topics, including advisory topics.", float64(c.Topics+c.Advisories))
	write("temporaryqueues_total", gauge, "Temporary queues.", float64(c.TempQueues))
	write("temporarytopics_total", gauge, "Temporary topics.", float64(c.TempTopics))
	write("memory_usage_ratio", gauge, "Used part of memoryUsage.",
		ratio(b.MemoryBytes, b.MemoryLimitBytes))
	write("store_usage_ratio", gauge, "Used part of storeUsage.",
		ratio(b.StoreBytes, b.StoreLimitBytes))
	write("temp_usage_ratio", gauge, "Used part of tempUsage.", ratio(b.TempBytes, b.TempLimitBytes))
	write("jobschedulerstore_usage_ratio", gauge, "Used part of jobSchedulerUsage.",
		ratio(c.ScheduledBytes, s.settings.SchedulerLimitBytes))
}

func writeProblems(t *text, problems []operate.Problem) {
	count := map[string]float64{}
	for _, p := range problems {
		count[p.Part]++
	}
	t.family("hopwire_problems", gauge, "Problems that hopwire health reports, by part.")
	for _, part := range []string{"store", "listener", "login", "bridge"} {
		t.sample(labels("part", part), count[part])
	}
}

// writeCertificates writes the earliest expiry of those with the same labels.
func writeCertificates(t *text, list []manage.Certificate) {
	slices.SortStableFunc(list, func(x, y manage.Certificate) int {
		return cmp.Compare(x.ExpiresInMs, y.ExpiresInMs)
	})
	rows := distinct(list, func(c *manage.Certificate) string {
		return labels("use", c.Use, "file", c.File, "subject", c.Subject)
	})
	writeTable(t, "hopwire_certificate_", []column[manage.Certificate]{{"expiry_seconds", gauge,
		"Time until a certificate or revocation list expires; negative afterwards.",
		func(c *manage.Certificate) float64 { return seconds(c.ExpiresInMs) }}}, rows)
}

// distinct returns a row for the first element with each set of labels.
func distinct[T any](list []T, labelsOf func(*T) string) (rows []row[T]) {
	seen := map[string]bool{}
	for i := range list {
		if text := labelsOf(&list[i]); !seen[text] {
			seen[text], rows = true, append(rows, row[T]{text, &list[i]})
		}
	}
	return rows
}

func isRunning(b *manage.Bridge) bool { return b.State == bridge.Running.String() }

var bridgeColumns = []column[manage.Bridge]{
	{"up", gauge, "1 while the bridge is running.",
		func(b *manage.Bridge) float64 { return flag(isRunning(b)) }},
	{"forwarded_total", counter, "Messages that the peer has confirmed.",
		func(b *manage.Bridge) float64 { return float64(b.Forwarded) }},
	{"received_total", counter, "Messages received over a duplex bridge.",
		func(b *manage.Bridge) float64 { return float64(b.Received) }},
	{"in_flight_messages", gauge, "Messages forwarded and not yet confirmed.",
		func(b *manage.Bridge) float64 { return float64(b.InFlight) }},
	{"in_doubt_messages", gauge, "Messages that were in flight when a link ended.",
		func(b *manage.Bridge) float64 { return float64(b.InDoubt) }},
	{"backlog_messages", gauge, "Messages that wait for the bridge or for a confirmation.",
		func(b *manage.Bridge) float64 { return float64(b.Backlog) }},
	{"lag_seconds", gauge, "Age of the oldest message of the backlog.",
		func(b *manage.Bridge) float64 { return seconds(b.LagMs) }},
	{"reconnects_total", counter, "Links after the first.",
		func(b *manage.Bridge) float64 { return float64(b.Reconnects) }},
	{"paused_destinations", gauge, "Destinations whose messages the peer refuses.",
		func(b *manage.Bridge) float64 { return float64(len(b.Parked)) }},
}

// bridgeLabels names the peer by its address until it has been reached once.
func bridgeLabels(b *manage.Bridge, more ...string) string {
	return labels(append([]string{"connector", b.Name, "peer", cmp.Or(b.Peer, b.LastPeer, b.URI)},
		more...)...)
}

func writeBridges(t *text, s *manage.Status) {
	list := slices.DeleteFunc(s.Bridges, func(b manage.Bridge) bool {
		return b.State == manage.Discovering // the connector, not a bridge
	})
	// If a peer has come back, its new bridge is listed beside the old one, and counts.
	slices.SortStableFunc(list, func(x, y manage.Bridge) int {
		return cmp.Compare(flag(isRunning(&y)), flag(isRunning(&x)))
	})
	rows := distinct(list, func(b *manage.Bridge) string { return bridgeLabels(b) })
	writeTable(t, "hopwire_bridge_", bridgeColumns, rows)
	t.family("hopwire_bridge_state", gauge, "1 for the current state of a bridge.")
	for _, r := range rows {
		t.sample(bridgeLabels(r.of, "state", r.of.State), 1)
	}
	t.family("hopwire_bridge_reasons_total", counter, "Refusals and failures of a bridge.")
	for _, r := range rows {
		for _, x := range r.of.Reasons {
			t.sample(bridgeLabels(r.of, "reason", x.Reason), float64(x.Count))
		}
	}
	writeIncoming(t, s.Incoming)
}

// writeIncoming sums the one-way bridges from each peer.
func writeIncoming(t *text, list []manage.Incoming) {
	type peer struct {
		up       bool
		received int64
	}
	var rows []row[peer]
	byName := map[string]*peer{}
	for _, x := range list {
		p := byName[x.Peer]
		if p == nil {
			p = &peer{}
			byName[x.Peer], rows = p, append(rows, row[peer]{labels("peer", x.Peer), p})
		}
		p.up, p.received = p.up || !x.Away, p.received+x.Received
	}
	writeTable(t, "hopwire_incoming_", []column[peer]{
		{"up", gauge, "1 while a one-way bridge from the peer is connected.",
			func(p *peer) float64 { return flag(p.up) }},
		{"received_total", counter, "Messages received over one-way bridges from the peer.",
			func(p *peer) float64 { return float64(p.received) }},
	}, rows)
}

func writeFindingClasses(t *text, counts map[operate.Class]int) {
	t.family("hopwire_findings_by_reason", gauge, "The findings, by their part and reason code.")
	classes := slices.SortedFunc(maps.Keys(counts), func(x, y operate.Class) int {
		return cmp.Or(cmp.Compare(x.Severity, y.Severity), cmp.Compare(x.Part, y.Part),
			cmp.Compare(x.Reason, y.Reason))
	})
	for _, c := range classes {
		t.sample(labels("severity", c.Severity, "part", c.Part, "reason", c.Reason), float64(counts[c]))
	}
}
