package config

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// virtual binds a broker's destinationInterceptors. If there are any, they replace the built-in
// rules that the broker's attributes enable.
func (b *builder) virtual(broker *bean) (v policy.Virtual) {
	temps := broker.bool("useTempMirroredQueues")
	declared := broker.many("destinationInterceptors")
	for _, n := range declared {
		if n.el.Name == "mirroredQueue" {
			v.Mirrors = append(v.Mirrors,
				policy.Mirror{Prefix: n.text("prefix"), Postfix: n.text("postfix"), Temps: temps})
			continue
		}
		for _, rule := range n.many("virtualDestinations") {
			switch rule.el.Name {
			case "virtualTopic":
				v.Topics = append(v.Topics, b.virtualTopic(rule))
			case "compositeQueue":
				v.Composites = append(v.Composites, b.composite(rule, message.Queue))
			case "compositeTopic":
				v.Composites = append(v.Composites, b.composite(rule, message.Topic))
			}
		}
	}
	if len(declared) == 0 && broker.bool("useVirtualTopics") {
		v.Topics = append(v.Topics, policy.BuiltInVirtualTopic())
	}
	if len(declared) == 0 && broker.bool("useMirroredQueues") {
		v.Mirrors = append(v.Mirrors, policy.Mirror{Prefix: policy.MirrorPrefix, Temps: temps})
	}
	v.DemandOnCreation = broker.bool("useVirtualDestSubsOnCreation")
	v.Demand = broker.bool("useVirtualDestSubs")
	if v.DemandOnCreation && !v.Demand {
		b.Risk(broker.at("useVirtualDestSubsOnCreation"), "useVirtualDestSubsOnCreation is set without "+
			"useVirtualDestSubs").So("it has no effect").Fix(`also set useVirtualDestSubs="true"`)
	}
	for _, p := range broker.many("plugins") {
		if p.el.Name == "virtualSelectorCacheBrokerPlugin" {
			v.Cache = &policy.SelectorCache{Single: p.bool("singleSelectorPerDestination"),
				IgnoreWildcards: p.bool("ignoreWildcardSelectors")}
		}
	}
	return v
}

// checkVirtualDemand warns about a connector with useVirtualDestSubs that subscribes to no virtual
// destination.
func (b *builder) checkVirtualDemand(n *bean, c *Network) {
	if c.UseVirtualDestSubs && (len(c.Dynamic) == 0 || c.DestinationFilter != "") {
		b.Risk(n.at("useVirtualDestSubs"), "network connector %s has useVirtualDestSubs but asks for "+
			"no virtual destination", c.Name).So("the setting has no effect").
			Fix("list the virtual destinations in dynamicallyIncludedDestinations, and set no " +
				"destinationFilter")
	}
}

func (b *builder) virtualTopic(n *bean) policy.VirtualTopic {
	b.warnFalseWildcards(n.pos, message.Destination{Kind: message.Topic, Name: n.text("name")})
	return policy.VirtualTopic{
		Name: n.text("name"), Prefix: n.text("prefix"), Postfix: n.text("postfix"),
		SelectorAware: n.bool("selectorAware"), Local: n.bool("local"),
		DropOnResourceLimit:    n.bool("dropOnResourceLimit"),
		SetOriginalDestination: n.bool("setOriginalDestination"),
	}
}

func (b *builder) composite(n *bean, kind message.Kind) policy.Composite {
	c := policy.Composite{Name: message.Destination{Kind: kind, Name: n.text("name")},
		ForwardOnly: n.bool("forwardOnly"), SendWhenNotMatched: n.bool("sendWhenNotMatched")}
	if c.Name.Name == "" {
		b.Problem(n.pos, "<%s> has no name", n.el.Name).Fix("set name")
		return c
	}
	b.warnFalseWildcards(n.pos, c.Name)
	for _, target := range n.many("forwardTo") {
		f := b.forward(target)
		for _, to := range f.To.Split() {
			if to.IsAdvisory() || to.IsTemp() {
				b.Problem(target.pos, "<%s> cannot forward to %s", n.el.Name, to).
					Fix("name a destination that is neither an advisory topic nor temporary")
			}
			c.ForwardTo = append(c.ForwardTo, policy.Forward{To: to, Selector: f.Selector})
		}
	}
	if len(c.ForwardTo) == 0 && c.ForwardOnly && !c.SendWhenNotMatched {
		b.Risk(n.pos, "<%s> %s has no forwardTo", n.el.Name, c.Name.Name).
			So("every message that is sent to it is dropped").Fix(`add targets, or set forwardOnly="false"`)
	}
	return c
}

func (b *builder) forward(n *bean) policy.Forward {
	if n.el.Name != "filteredDestination" {
		return policy.Forward{To: b.destination(n).Destination}
	}
	f := policy.Forward{Selector: n.text("selector"), To: b.subject(n)}
	if _, err := selector.Parse(f.Selector); err != nil {
		b.Problem(n.at("selector"), "selector on <filteredDestination>: %v", err).
			Fix("correct the selector")
	}
	return f
}
