package configcheck

import (
	"fmt"
	"slices"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/setup/topology"
)

// copyRule is a composite that keeps the original, or a mirror. The original can cross a bridge,
// and so meet the rules of several brokers.
type copyRule struct {
	source message.Destination // may be a pattern
	text   string              // names the rule in a finding
	// content tells the rules for one source apart.
	content string
}

func copyRules(n *topology.Node) (rules []copyRule) {
	for _, c := range n.Virtual.Composites {
		if c.ForwardOnly && !c.SendWhenNotMatched {
			continue
		}
		var targets []string
		for _, f := range c.ForwardTo {
			targets = append(targets, f.To.String()+" "+f.Selector)
		}
		slices.Sort(targets)
		rules = append(rules, copyRule{source: c.Name, text: "the composite " + c.Name.String(),
			content: fmt.Sprintf("%q %t", targets, c.SendWhenNotMatched)})
	}
	for _, m := range n.Virtual.Mirrors {
		rules = append(rules, copyRule{source: message.Destination{Kind: message.Queue, Name: ">"},
			text: fmt.Sprintf("the mirror %sNAME%s", m.Prefix, m.Postfix)})
	}
	return rules
}

// crosses reports whether a bridge carries some messages of the rule's source.
func (c copyRule) crosses(b *topology.Bridge) bool {
	var names []message.Destination
	for _, source := range c.source.Split() {
		names = append(names, policy.Probes(source)...)
	}
	for _, listed := range slices.Concat(b.Connector.Dynamic, b.Connector.Static) {
		if policy.Matches(c.source, listed.Destination) {
			names = append(names, listed.Destination)
		}
	}
	return slices.ContainsFunc(names, func(name message.Destination) bool {
		return b.Carries(name).Block == topology.Open
	})
}

// checkCopies finds the rules that may not copy each message exactly once in the network.
func (r *Report) checkCopies() {
	rules := map[*topology.Node][]copyRule{}
	for _, n := range r.network.Nodes {
		rules[n] = copyRules(n)
	}
	reported := map[copyRule]bool{}
	for _, n := range r.network.Nodes {
		for _, rule := range rules[n] {
			if !reported[rule] {
				reported[rule] = r.checkCopyRule(n, rule, rules)
			}
		}
	}
}

// checkCopyRule compares a broker with its neighbours, and reports whether it has a finding.
func (r *Report) checkCopyRule(n *topology.Node, rule copyRule,
	rules map[*topology.Node][]copyRule) bool {
	var without []string
	for _, b := range slices.Concat(n.In, n.Out) {
		peer := b.To
		if peer == n {
			peer = b.From
		}
		switch {
		case !rule.crosses(b):
		case !slices.Contains(rules[peer], rule):
			if !slices.Contains(without, peer.Name) {
				without = append(without, peer.Name)
			}
		case !b.To.AdvisorySupport:
			r.caution(CopiedTwice, b.To.Pos,
				fmt.Sprintf(`brokers %s and %s both have %s, and %[2]s has advisorySupport="false"`,
					b.From.Name, b.To.Name, rule.text),
				"a message that crosses the bridge is copied on both",
				"turn advisories on, or keep the rule only on the broker that the producers use")
			return true
		}
	}
	if len(without) == 0 {
		return false
	}
	r.caution(RulesDiffer, n.Pos,
		fmt.Sprintf("broker %s has %s, but these peers lack it or have other targets: %s", n.Name,
			rule.text, listOf(without, maxListed)),
		"a message that passes no broker with the rule is not copied, and a topic's message that"+
			" reaches two by separate ways is copied twice",
		"give every broker the same destinationInterceptors, unless all producers use "+n.Name)
	return true
}

// checkVirtualTopics finds the virtual topics for which no broker, or two, may copy a message into
// a queue. It skips the built-in one, which a file has whether or not anybody uses it.
func (r *Report) checkVirtualTopics() {
	reported, isLacked := map[string]bool{}, map[string]bool{}
	for _, n := range r.network.Nodes {
		for _, rule := range n.Virtual.Topics {
			if rule == policy.BuiltInVirtualTopic() {
				continue
			}
			if !isLacked[rule.Name] {
				isLacked[rule.Name] = r.checkPeersHave(n, rule)
			}
			for _, b := range n.Out {
				if !reported[rule.Name] {
					reported[rule.Name] = r.checkVirtualTopic(rule, b)
				}
			}
		}
	}
}

// checkPeersHave finds the peers that share the queues of a broker's virtual topic, but do not copy
// their own producers' messages into them. It reports whether it has a finding.
func (r *Report) checkPeersHave(n *topology.Node, rule policy.VirtualTopic) bool {
	topic := message.Destination{Kind: message.Topic, Name: rule.Name}
	queues := copyRule{source: message.Destination{Kind: message.Queue,
		Name: rule.Prefix + rule.Name + rule.Postfix}}
	covers := func(other policy.VirtualTopic) bool {
		return other.Prefix == rule.Prefix && other.Postfix == rule.Postfix &&
			policy.Covers(message.Destination{Kind: message.Topic, Name: other.Name}, topic)
	}
	// A peer needs no rule if it forwards the topic even without a subscriber.
	bringsTopic := func(b *topology.Bridge) bool {
		isListed := func(l config.NetworkDestination) bool { return policy.Covers(l.Destination, topic) }
		hasDemand := n.Virtual.Demand && b.Connector.UseVirtualDestSubs
		isDemanded := hasDemand && copyRule{source: topic}.crosses(b)
		return !rule.Local && (isDemanded || slices.ContainsFunc(b.Connector.Static, isListed))
	}
	var without []string
	for _, b := range n.In {
		peer := b.From
		forwardsTopic := slices.ContainsFunc(peer.Out, bringsTopic)
		lacksRule := !slices.ContainsFunc(peer.Virtual.Topics, covers)
		if lacksRule && !forwardsTopic && queues.crosses(b) && !slices.Contains(without, peer.Name) {
			without = append(without, peer.Name)
		}
	}
	if len(without) == 0 {
		return false
	}
	r.caution(RulesDiffer, n.Pos,
		fmt.Sprintf("broker %s has the virtual topic %s, but these peers lack it or name its queues"+
			" differently: %s", n.Name, rule.Name, listOf(without, maxListed)),
		"what is published on those peers reaches none of its queues, and is lost",
		"give every broker the same destinationInterceptors, unless no producer uses those peers")
	return true
}

// checkVirtualTopic examines a bridge from a broker with the rule, and reports whether it has a
// finding.
func (r *Report) checkVirtualTopic(rule policy.VirtualTopic, b *topology.Bridge) bool {
	isSame := func(other policy.VirtualTopic) bool {
		return other.Name == rule.Name && other.Prefix == rule.Prefix && other.Postfix == rule.Postfix
	}
	copiesForPeers := func(other policy.VirtualTopic) bool { return isSame(other) && !other.Local }
	topic := copyRule{source: message.Destination{Kind: message.Topic, Name: rule.Name}}
	queues := copyRule{source: message.Destination{Kind: message.Queue,
		Name: rule.Prefix + rule.Name + rule.Postfix}}
	// If the queues do not cross, each site has a copy of its own, as intended.
	if !slices.ContainsFunc(b.To.Virtual.Topics, copiesForPeers) || !queues.crosses(b) {
		return false
	}
	both := fmt.Sprintf("brokers %s and %s both have the virtual topic %s", b.From.Name, b.To.Name,
		rule.Name)
	const consequence = "both can copy a message into the same queue, whose consumers get it twice"
	if !b.To.AdvisorySupport && topic.crosses(b) {
		r.caution(CopiedTwice, b.To.Pos, both+", and "+b.To.Name+` has advisorySupport="false"`,
			consequence, "let the bridge carry only the topic or only its queues")
		return true
	}
	for _, in := range b.From.In {
		source := in.From
		reachesPeer := func(out *topology.Bridge) bool { return out.To == b.To && topic.crosses(out) }
		reachesBoth := topic.crosses(in) && slices.ContainsFunc(source.Out, reachesPeer)
		if reachesBoth && !rule.Local && !slices.ContainsFunc(source.Virtual.Topics, isSame) {
			r.caution(RulesDiffer, source.Pos, both+", but "+source.Name+", which forwards it to both,"+
				" does not", consequence, "give every broker the same destinationInterceptors")
			return true
		}
	}
	return false
}
