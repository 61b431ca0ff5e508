package policyview

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage/operate"
)

// This file describes what a broker does to the messages of one destination, so that the
// descriptions of several brokers can be compared.

// Treatment describes a broker's rules and plugins for a destination.
func Treatment(b *config.Broker, r *inspect.Rules, d message.Destination) *operate.Treatment {
	t := &operate.Treatment{Settings: map[string]string{}, HasTargets: r.HasTargets,
		IsSourceBridged: r.IsSourceBridged}
	if !r.Source.IsZero() {
		t.Source = r.Source.String()
	}
	if !r.Unfed.IsZero() {
		t.Unfed = r.Unfed.String()
	}
	usual := valuesOf(policy.NewEntry(), d)
	for i, v := range valuesOf(r.Policy, d) {
		if v.text != usual[i].text {
			t.Settings[v.name] = v.text
		}
	}
	for _, v := range append(virtualValues(&r.Virtual, d), pluginValues(b, d)...) {
		t.Settings[v.name] = cmp.Or(v.text, operate.NoRule)
	}
	return t
}

func virtualValues(rules *policy.Virtual, d message.Destination) []value {
	var topics, composites, mirrors []string
	for _, r := range rules.Topics {
		c := clauses{"queues named " + r.Prefix + "TOPIC" + r.Postfix}
		c.addIf(r.SelectorAware, "selectorAware")
		c.addIf(r.Local, "local")
		c.addIf(r.DropOnResourceLimit, "dropOnResourceLimit")
		c.addIf(!r.SetOriginalDestination, "without originalDestination")
		topics = append(topics, c.String())
	}
	for i := range rules.Composites {
		composites = append(composites, composite(&rules.Composites[i]))
	}
	for _, m := range rules.Mirrors {
		mirrors = append(mirrors, "to topic://"+m.Prefix+d.Name+m.Postfix)
	}
	return []value{{operate.VirtualTopicSetting, inAnyOrder(topics)},
		{operate.CompositeSetting, inAnyOrder(composites)}, {operate.MirrorSetting, inAnyOrder(mirrors)}}
}

func inAnyOrder(texts []string) string {
	slices.Sort(texts)
	return strings.Join(texts, " and ")
}

func composite(r *policy.Composite) string {
	var targets []string
	for _, f := range r.ForwardTo {
		text := f.To.String()
		if f.Selector != "" { // A selector may quote a customer's data, so only a checksum is shared.
			text += fmt.Sprintf(" with selector #%04x", uint16(crc32.ChecksumIEEE([]byte(f.Selector))))
		}
		targets = append(targets, text)
	}
	c := clauses{"to " + inAnyOrder(targets)}
	c.addIf(!r.ForwardOnly, "keeps a copy")
	c.addIf(r.SendWhenNotMatched, "sendWhenNotMatched")
	return c.String()
}

// pluginValues has the scheduler, and the plugins that change or discard messages. The text is ""
// for a plugin that does nothing to the destination.
func pluginValues(b *config.Broker, d message.Destination) []value {
	p := &b.Plugins
	scheduler := flag("schedulerSupport", b.Scheduler != nil).
		or(b.Scheduler != nil && b.Scheduler.IsImplicit, "not set")
	persistence := ""
	if p.ForcePersistent != nil {
		persistence = "persistenceFlag " + strconv.FormatBool(*p.ForcePersistent)
	}
	return []value{
		scheduler,
		flag("populateJMSXUserID", b.PopulateUserID),
		{"redeliveryPlugin", redelivery(b.Scheduler, d)},
		{"timeStampingBrokerPlugin", timeStamping(b.TimeStamping)},
		{"forcePersistencyModeBrokerPlugin", persistence},
		{"traceBrokerPathPlugin", p.BrokerPathProperty},
		{"destinationPathSeparatorPlugin", string(p.PathSeparator)},
		value{name: "discardingDLQBrokerPlugin"}.or(p.DiscardDLQ.Discards(d), "drops its dead letters"),
	}
}

func redelivery(s *policy.Scheduler, d message.Destination) string {
	if s == nil || s.Redelivery == nil {
		return ""
	}
	p := s.Redelivery.Find(d)
	if p == nil {
		return value{}.or(!s.Redelivery.DeadLetterIfNoPolicy, "discards rejected messages").text
	}
	c := clauses{fmt.Sprintf("maximumRedeliveries %d, first after %v, then after %v",
		p.MaximumRedeliveries, p.InitialDelay, p.Delay)}
	c.addIf(p.Exponential, fmt.Sprintf("multiplied by %v", p.Multiplier))
	c.addIf(p.Exponential && p.MaximumDelay >= 0, "up to "+p.MaximumDelay.String())
	c.addIf(!s.Redelivery.DeadLetterIfExceeded, "then discarded")
	return c.String()
}

func timeStamping(t *policy.TimeStamping) string {
	if t == nil {
		return ""
	}
	c := clauses{"on"}
	c.addIf(t.ZeroExpirationOverride > 0, "zeroExpirationOverride "+t.ZeroExpirationOverride.String())
	c.addIf(t.Ceiling > 0, "ttlCeiling "+t.Ceiling.String())
	c.addIf(t.FutureOnly, "futureOnly")
	c.addIf(t.ProcessNetworkMessages, "processNetworkMessages")
	return c.String()
}
