package schema

import "hopwire/internal/config/finding"

// Gap describes a setting that Hopwire does not support, for the notice that a file with it gets.
// Consequence and Fix are sentence fragments without a final stop.
type Gap struct {
	Impact      finding.Impact
	Consequence string // what happens without the setting
	Fix         string // what to do about it; may be "" if the Impact is Harmless
	// StrictOnly is for a missing feature that a release has passed without a report; see
	// finding.Notice.
	StrictOnly bool
}

func harmless(consequence string) Gap {
	return Gap{Impact: finding.Harmless, Consequence: consequence}
}

func differs(consequence, fix string) Gap {
	return Gap{Impact: finding.Differs, Consequence: consequence, Fix: fix}
}

func unserved(consequence, fix string) Gap {
	return Gap{Impact: finding.Unserved, Consequence: consequence, Fix: fix}
}

func (g Gap) strictOnly() Gap {
	g.StrictOnly = true
	return g
}

const (
	removeIt     = "remove the setting"
	keepActiveMQ = "keep this broker on ActiveMQ if you depend on it"
	onAPeer      = "run it on an ActiveMQ broker that is bridged to this one"
)

// The gaps that several settings share.
var (
	noJavaCode  = unserved("Hopwire cannot run Java code", keepActiveMQ)
	noJMSBridge = unserved("no messages are exchanged with the other JMS provider", onAPeer)
	noProxy     = unserved("the proxy's port is not opened",
		"use a TCP proxy such as HAProxy")
	noTrace = differs("commands are not logged",
		`add <loggingBrokerPlugin logAll="true"/> to <plugins>`)
	noPlugin = differs("the plugin writes no output",
		"remove it, and use hopwire status --json")
	oneMemoryLimit = differs("producers and consumers share one memory limit",
		"set the limits in <systemUsage> alone")
	noPureSlave = unserved("Hopwire does not replicate in this way",
		"use <replicatedStore>, or let both brokers share one store directory")
	noMessageRules = unserved("every client gets every message that it may consume",
		"restrict access by destination with <authorizationPlugin>")
	noExternalPermissions = unserved("every user could read, write and create every destination",
		"list the permissions in <authorizationMap>")
	alwaysSynced = differs("a persistent send is confirmed only after a sync, which takes longer",
		"for the old rate, send asynchronously or in transactions")
	noPacketMark = differs("packets are not marked for a class of service",
		"mark them in the firewall, by their port")
	noIdleLimit = differs("an idle WebSocket is not closed after this time",
		"use the protocol's heartbeats, or set soTimeout")
	noDatabaseLock = unserved("the store is locked with a file in its directory, not in the "+
		"database", "make sure that file locks work on the directory that master and slave share")
)

// refusal is the gap of a setting that has a supported spelling.
func refusal(fix string) Gap { return unserved("it takes a Java object", fix) }
