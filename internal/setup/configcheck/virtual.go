package configcheck

import (
	"fmt"
	"slices"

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
