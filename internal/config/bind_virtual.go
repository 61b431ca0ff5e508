package config

import (
	"hopwire/internal/message"
	"hopwire/internal/policy"
	"hopwire/internal/selector"
)

// virtual binds a broker's destinationInterceptors. They replace the rules that its attributes
// switch on.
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
				v.Topics = append(v.Topics, virtualTopic(rule))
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
		b.notice(broker.at("useVirtualDestSubsOnCreation"), Warning,
			`useVirtualDestSubsOnCreation has no effect: say useVirtualDestSubs="true", too`)
	}
	for _, p := range broker.many("plugins") {
		if p.el.Name == "virtualSelectorCacheBrokerPlugin" {
			v.Cache = &policy.SelectorCache{Single: p.bool("singleSelectorPerDestination"),
				IgnoreWildcards: p.bool("ignoreWildcardSelectors")}
		}
	}
	return v
}

// checkVirtualDemand warns of a connector that is to hear of virtual demand and asks for none.
func (b *builder) checkVirtualDemand(n *bean, c *Network) {
	if c.UseVirtualDestSubs && (len(c.Dynamic) == 0 || c.DestinationFilter != "") {
		b.notice(n.at("useVirtualDestSubs"), Warning, "useVirtualDestSubs has no effect: name the "+
			"virtual destinations in dynamicallyIncludedDestinations, and set no destinationFilter")
	}
}

func virtualTopic(n *bean) policy.VirtualTopic {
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
		b.problem(n.pos, "<%s> without name", n.el.Name)
		return c
	}
	for _, target := range n.many("forwardTo") {
		f := b.forward(target)
		for _, to := range f.To.Split() {
			if to.IsAdvisory() || to.IsTemp() {
				b.problem(target.pos, "<%s> cannot forward to %s; name a queue or a topic of your own",
					n.el.Name, to)
			}
			c.ForwardTo = append(c.ForwardTo, policy.Forward{To: to, Selector: f.Selector})
		}
	}
	if len(c.ForwardTo) == 0 && c.ForwardOnly && !c.SendWhenNotMatched {
		b.notice(n.pos, Warning, "<%s> %s has no forwardTo: all that is sent to it is dropped",
			n.el.Name, c.Name.Name)
	}
	return c
}

func (b *builder) forward(n *bean) policy.Forward {
	if n.el.Name != "filteredDestination" {
		return policy.Forward{To: b.destination(n).Destination}
	}
	f := policy.Forward{Selector: n.text("selector"),
		To: message.Destination{Kind: message.Queue, Name: n.text("queue")}}
	if topic := n.text("topic"); (topic == "") == (f.To.Name == "") {
		b.problem(n.pos, "<filteredDestination> needs either queue or topic")
	} else if topic != "" {
		f.To = message.Destination{Kind: message.Topic, Name: topic}
	}
	if _, err := selector.Parse(f.Selector); err != nil {
		b.problem(n.at("selector"), "selector on <filteredDestination>: %v", err)
	}
	return f
}
