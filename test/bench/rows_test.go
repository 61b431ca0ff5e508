package bench

import (
	"time"

	"hopwire/test/bench/load"
)

// group is a set of rows that are measured together. One round takes less than a minute.
type group struct {
	name  string
	fresh bool // each trial starts its own broker, so a warm-up round would be useless
	rows  []row
}

// row is a case and its targets.
type row struct {
	number int
	title  string
	trial  *trial // rows with the same trial share its figures
	lines  []line
}

// line is one quantity of a row.
type line struct {
	quantity
	must, goal target
}

// These trials are shared by several rows.
var oneByOne, started, beside = new(alone(synced)), new(idle), new(mixed)

// These trials send at a fixed rate.
var hop, trickling = new(hopLatency), new(trickleOverBridge)

// fullSpeed has the warm-ups of the trials with a fixed rate, at which a JVM would need many
// minutes to compile their code.
var fullSpeed = map[*trial][]trial{
	hop:       {over(2, shallow)},
	trickling: {over(1, shallow), over(1, lockstep)},
}

var busyLinkLines = []line{{loginTime, most(250), none}, {subscribeTime, most(250), none},
	{linkRate, least(18), none}}

var groups = []group{
	{name: "transient", rows: []row{
		{1, "queue, non-persistent, 1-1", new(alone(transient)),
			[]line{{cpu, times(5), times(10)}, {rate, none, times(5)}}},
		{2, "queue, non-persistent, 1-1, 100 bytes", new(alone(small)),
			[]line{{cpu, times(5), times(8)}, {rate, none, none}}},
		{3, "queue, non-persistent, 1-1, 64 KiB", new(alone(large)),
			[]line{{cpu, times(2), times(3)}, {rate, none, none}}},
		{4, "queue, non-persistent, 10-10", new(alone(crowd)),
			[]line{{cpu, times(4), times(6)}, {rate, none, times(4)}}},
		{5, "topic, non-persistent, 1-10, per delivery", new(alone(fanOut)),
			[]line{{cpu, times(5), times(10)}, {rate, none, times(8)}}},
	}},
	{name: "persistent", rows: []row{
		{6, "queue, persistent, async, 1-1", new(alone(persistent)),
			[]line{{cpu, times(8), times(15)}, {rate, times(4), times(8)}}},
		{7, "persistent, sync, 1-1", oneByOne,
			[]line{{cpu, none, times(2.3)}, {rate, times(1.2), times(1.8)}}},
		{8, "persistent, sync, 10-10", new(alone(syncedCrowd)),
			[]line{{cpu, none, times(2)}, {rate, times(1.2), times(1.8)}}},
		{9, "persistent, window of 100 unconfirmed, 1-1", new(alone(windowed)),
			[]line{{cpu, none, times(30)}, {rate, times(10), times(30)}}},
		{10, "JMS client, transacted by 100", new(transacted),
			[]line{{cpu, times(6), times(10)}, {rate, none, none}}},
		{15, "persistent, sync, 1-1, from send to receipt", oneByOne,
			[]line{{p50, most(100), most(70)}}},
		{30, "as 6, with ten priorities", new(priorities),
			[]line{{cpu, none, none}, {rate, none, none}, {cpuOfPlain, most(120), none}}},
	}},
	{name: "stomp", rows: []row{
		{40, "STOMP, queue, non-persistent, 1-1", new(overStomp(transient)),
			[]line{{cpu, times(5), none}, {rate, none, none}}},
		{41, "STOMP, persistent, window of 100 unconfirmed, 1-1", new(overStomp(windowed)),
			[]line{{cpu, times(5), none}, {rate, none, none}}},
	}},
	{name: "amqp", rows: []row{
		{50, "AMQP, queue, non-persistent, 1-1 (ActiveMQ 6.3)", new(overAMQP(transient)),
			[]line{{cpu, times(5), none}, {rate, none, none}}},
		{51, "AMQP, persistent, window of 100, 1-1 (ActiveMQ 6.3)", new(overAMQP(windowed)),
			[]line{{cpu, times(5), none}, {rate, none, none}}},
	}},
	{name: "mqtt", rows: []row{
		{60, "MQTT, QoS 0, 1-1 (ActiveMQ 6.3)", new(besideMosquitto(qos0)),
			[]line{{cpu, times(5), none}, {rate, none, none}, {cpuOfMosquitto, most(100), none}}},
		{61, "MQTT, QoS 0, 1-1, 100 bytes (ActiveMQ 6.3)", new(besideMosquitto(qos0Small)),
			[]line{{cpu, times(5), none}, {rate, none, none}, {cpuOfMosquitto, most(100), none}}},
		{62, "MQTT, QoS 0, 1-10, per delivery (ActiveMQ 6.3)", new(besideMosquitto(qos0Fan)),
			[]line{{cpu, times(5), none}, {rate, none, none}, {cpuOfMosquitto, most(100), none}}},
		{63, "MQTT, QoS 1, persistent session, window of 100 (ActiveMQ 6.3)", new(overMQTT(qos1)),
			[]line{{cpu, times(5), none}, {rate, none, none}}},
	}},
	{name: "mqtt-idle", fresh: true, rows: []row{
		{64, "10,000 MQTT connections, each with a topic (ActiveMQ 6.3 gets a tenth)", new(idleMQTT),
			[]line{{rssEach, most(30), none}, {cpuEach, none, none}}},
	}},
	{name: "network", rows: []row{
		{11, "one bridge, persistent", new(over(1, persistent)),
			[]line{{cpu, times(12), times(25)}, {rate, times(12), times(25)}}},
		{12, "two bridges, persistent", new(over(2, persistent)),
			[]line{{cpu, none, none}, {rate, times(10), times(20)}}},
		{13, "one bridge, non-persistent", new(over(1, transient)),
			[]line{{cpu, times(5), times(9)}, {rate, none, times(6)}}},
		{27, "one bridge, non-persistent, 64 KiB", new(over(1, large)),
			[]line{{cpu, none, none}, {rate, none, none}}},
		{25, "one bridge over TLS, persistent", new(overTLS),
			[]line{{cpu, none, none}, {rate, times(10), none}}},
	}},
	{name: "groups", rows: []row{
		{100, "5 ms link, persistent, sync, no group", new(overSlowLink(synced, 0)),
			[]line{{rate, none, none}, {cpu, none, none}, {p50, none, none}}},
		{101, "5 ms link, persistent, sync, 10 groups", new(overSlowLink(synced, 10)),
			[]line{{rate, none, none}, {cpu, none, none}, {p50, none, none}}},
		{102, "5 ms link, persistent, async, no group", new(overSlowLink(persistent, 0)),
			[]line{{rate, none, none}, {cpu, none, none}}},
		{103, "5 ms link, persistent, async, 10 groups", new(overSlowLink(persistent, 10)),
			[]line{{rate, none, none}, {cpu, none, none}}},
		{104, "5 ms link, persistent, async, a new group for each message",
			new(overSlowLink(persistent, load.MaxGroups)),
			[]line{{rate, none, none}, {cpu, none, none}}},
		{105, "5 ms link, persistent, sync, a new group for each message",
			new(overSlowLink(synced, load.MaxGroups)),
			[]line{{rate, none, none}, {cpu, none, none}, {p50, none, none}}},
	}},
	{name: "busy-link", fresh: true, rows: []row{
		{100, "20 Mbit/s duplex link, saturated with 50 kB messages", new(overBusyLink(busyLink{})),
			busyLinkLines},
		{101, "as 100, from 100 queues at the accepting end",
			new(overBusyLink(busyLink{accepted: true, queues: 100})), busyLinkLines},
		{102, "as 100, one-way bridges, limited by maxBytesPerSecond",
			new(overBusyLink(busyLink{oneWay: true, limited: true})), busyLinkLines},
		{103, "as 100, round trip of 100 ms",
			new(overBusyLink(busyLink{roundTrip: 100 * time.Millisecond})),
			[]line{{loginTime, none, none}, {subscribeTime, none, none}, {linkRate, least(18), none}}},
		{106, "as 100, with messages of 20 MB", new(overBusyLink(busyLink{large: true})),
			busyLinkLines},
	}},
	{name: "latency", rows: []row{
		{14, "latency of a hop, the mean of two, non-persistent, 1,000/s", hop,
			[]line{{p50Hop, times(3), none}, {p50Direct, none, none}}},
		{26, "one bridge, persistent, sync, 100/s", trickling,
			[]line{{cpu, times(2), none}, {p50, times(1), none}, {p99, none, none}}},
	}},
	{name: "mixed", rows: []row{
		{21, "a bridge from a real ActiveMQ, persistent", beside,
			[]line{{rateIn, times(1), times(3)}}},
		{22, "a bridge to a real ActiveMQ, persistent", beside,
			[]line{{rateOut, times(1), none}}},
	}},
	{name: "footprint", fresh: true, rows: []row{
		{16, "start to first completed handshake", started,
			[]line{{startTime, most(100), most(20)}}},
		{17, "idle", started,
			[]line{{rss, most(30), most(15)}}},
		{18, "1,000 connections, each with a consumer on its own queue", new(connections),
			[]line{{rssEach, most(60), most(25)}, {cpuEach, most(800), most(300)}}},
		{19, "10,000 queues, each with a message of 100 bytes", new(queues),
			[]line{{rssEach, most(8), most(2)}, {cpuEach, none, most(20)}}},
	}},
	{name: "postgresql", rows: []row{
		{70, "PostgreSQL, window of 100 unconfirmed, 1-1", new(onDatabase(postgreSQL, windowed)),
			[]line{{rate, times(10), none}, {cpu, none, none}}},
		{71, "PostgreSQL, sync, 1-1", new(onDatabase(postgreSQL, synced)),
			[]line{{rate, none, none}, {cpu, none, none}}},
	}},
	{name: "mysql", rows: []row{
		{73, "MariaDB, window of 100 unconfirmed, 1-1", new(onDatabase(mariaDB, windowed)),
			[]line{{rate, times(10), none}, {cpu, none, none}}},
		{74, "MariaDB, backlog of {backlog} (ActiveMQ gets a fiftieth)", new(fillDatabase(mariaDB)),
			[]line{{fillRate, times(10), none}}},
	}},
	{name: "takeover", fresh: true, rows: []row{
		{72, "PostgreSQL, lease of 2 s, backlog of {backlog} (ActiveMQ gets a fiftieth)", new(takeover),
			[]line{{fillRate, times(10), none}, {takeoverTime, most(millis(lease + time.Second)), none}}},
	}},
	{name: "backlog", fresh: true, rows: []row{
		{20, "backlog of {backlog} (targets are for 1,000,000)", new(backlog), []line{
			{fillCPU, times(8), none}, {fillRate, none, times(8)},
			{rss, most(400), most(150)}, {restart, most(1000), most(300)},
			{drainCPU, times(6), none}, {drainRate, none, times(8)}}},
		{31, "as 20, with ten priorities", new(prioritizedBacklog), []line{
			{fillCPU, none, none}, {fillRate, none, none},
			{rss, most(400), most(150)}, {restart, most(1000), most(300)},
			{drainCPU, none, none}, {drainRate, none, none}}},
		{35, "{backlog} scheduled messages (ActiveMQ gets a fiftieth)", new(scheduledBacklog), []line{
			{fillCPU, none, none}, {fillRate, none, none},
			{rss, most(300), most(150)}, {restart, most(1000), most(300)}}},
	}},
}
