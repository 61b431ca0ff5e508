package config

import (
	"cmp"
	"regexp"
	"strings"

	"hopwire/internal/domain/policy"
)

// messagePlugin reads an element of <plugins> if it is one of those in policy.Plugins.
func (b *builder) messagePlugin(n *bean, out *policy.Plugins) {
	switch n.el.Name {
	case "forcePersistencyModeBrokerPlugin", "forcePersistencyModeBroker":
		b.forcePersistency(n, out)
	case "discardingDLQBrokerPlugin":
		out.DiscardDLQ = cmp.Or(out.DiscardDLQ, &policy.DiscardDLQ{})
		b.discardDLQ(n, out.DiscardDLQ)
	case "loggingBrokerPlugin":
		on := func(attribute string) bool { return n.bool("logAll") || n.bool(attribute) }
		out.Logging = &policy.Logging{Connections: on("logConnectionEvents"),
			Sessions: on("logSessionEvents"), Transactions: on("logTransactionEvents"),
			Consumers: on("logConsumerEvents"), Producers: on("logProducerEvents"),
			Internal: on("logInternalEvents")}
	case "traceBrokerPathPlugin":
		out.BrokerPathProperty = cmp.Or(n.raw("stampProperty"), "BrokerPath")
	case "destinationPathSeparatorPlugin":
		out.PathSeparator = policy.PathSeparator(n.raw("pathSeparator"))
	}
}

func (b *builder) forcePersistency(n *bean, out *policy.Plugins) {
	if out.ForcePersistent != nil {
		return // in ActiveMQ the first plugin of the list sees a message last
	}
	out.ForcePersistent = new(n.bool("persistenceFlag"))
	if !n.has("persistenceFlag") {
		b.Risk(n.pos, "<%s> has no persistenceFlag", n.el.Name).
			So("every message becomes non-persistent, and is lost when the broker stops").
			Fix(`set persistenceFlag="true", or "false" if that is intended`)
	}
}

// discardDLQ adds the rules of one plugin to out.
func (b *builder) discardDLQ(n *bean, out *policy.DiscardDLQ) {
	out.All = out.All || n.bool("dropAll")
	out.TempQueues = out.TempQueues || n.bool("dropTemporaryQueues")
	out.TempTopics = out.TempTopics || n.bool("dropTemporaryTopics")
	if n.text("dropOnly") != "" && n.bool("dropAll") {
		b.Risk(n.at("dropOnly"), "dropOnly has no effect while dropAll is true, which is its default").
			So("the dead letters of all destinations are dropped").Fix(`set dropAll="false"`)
		return
	}
	for text := range strings.FieldsSeq(n.text("dropOnly")) {
		r, err := regexp.Compile("^(?:" + text + ")$")
		if err != nil {
			b.Unserved(n.at("dropOnly"), "the expression %q in dropOnly is not supported", text).
				So("the dead letters of the destinations that it matches are kept").
				Fix("use a regular expression without look-around or back references, such as test\\..*")
			continue
		}
		out.Only = append(out.Only, r)
	}
}
