package configcheck

import (
	"slices"

	"hopwire/internal/config"
	"hopwire/internal/domain/policy"
	"hopwire/internal/setup/topology"
)

// Suggestion is an edit of the files that would give a stronger guarantee. It is no finding, since
// only the owner knows whether the guarantee is worth its price.
type Suggestion struct {
	// Setting is the name of the attribute, by which programs can select a suggestion.
	Setting string `json:"setting"`
	Edit    string `json:"edit"`
	// Brokers are those whose files need the edit.
	Brokers []string `json:"brokers"`
	Effect  string   `json:"effect"`
	Price   string   `json:"price"`

	labels []string // of Brokers
}

// BrokerList returns the names of the brokers for a sentence. Brokers that share a name are
// listed by their files.
func (s Suggestion) BrokerList() string { return listOf(s.labels, maxListed) }

// suggestions are in the order of how many applications they concern.
var suggestions = []struct {
	Suggestion
	needsNetwork bool
	appliesTo    func(*Report, *topology.Node) bool
}{
	{Suggestion{Setting: "routing", // Its edit depends on the network.
		Effect: "messages reach their consumers over any path, even if a broken link makes that path" +
			" longer than today's limit",
		Price: "distant brokers share the queues and topics of the same name, and a consumer behind an" +
			" ActiveMQ broker is out of reach"},
		true, (*Report).limitsHops},
	{Suggestion{Setting: "replayWhenNoConsumers",
		Edit:   `set replayWhenNoConsumers="true" in the conditionalNetworkBridgeFilterFactory`,
		Effect: "forwarded messages follow a consumer back to the broker that they came from",
		Price:  "those messages lose their order"},
		true, (*Report).strandsMessages},
	{Suggestion{Setting: "dynamicOnly", Edit: `remove dynamicOnly from the network connectors`,
		Effect: "a durable subscriber also gets what is published before it has connected again",
		Price:  "the publisher's broker stores those messages"},
		true, anyConnector(func(c *config.Network) bool { return c.DynamicOnly })},
	{Suggestion{Setting: "alwaysSyncSend", Edit: `remove alwaysSyncSend from the network connectors`,
		Effect: "a link that breaks or is overloaded loses no non-persistent message of a queue",
		Price:  "the peer confirms each of those messages, which lowers the throughput"},
		true, anyConnector(func(c *config.Network) bool { return !c.AlwaysSyncSend })},
	{Suggestion{Setting: "inDoubtTimeout",
		Edit:   `remove inDoubtTimeout from the network connectors`,
		Effect: "a link that stays broken, for however long, duplicates no message",
		Price:  "the messages that were crossing the link wait until the peer returns or is retired"},
		true, anyConnector(func(c *config.Network) bool { return c.InDoubtTimeout > 0 })},
	{Suggestion{Setting: "duplicateWindow",
		Edit:   `set duplicateWindow="600000" in the policyEntry of each destination that needs it`,
		Effect: "a send that a program repeats after a restart or a reconnect is dropped",
		Price: "the program must put an id into _AMQ_DUPL_ID, and a sender that waits for each" +
			" confirmation can become half as fast"},
		true, func(_ *Report, n *topology.Node) bool { return !n.Policy.HasDuplicateWindow() }},
	{Suggestion{Setting: "sendReusedIdToDLQ",
		Edit:   `set sendReusedIdToDLQ="true" beside each duplicateWindow`,
		Effect: "a different message with a known id is kept even if the dead letter queue fills up",
		Price:  "a producer whose repeats differ is blocked when that queue is full"},
		false, anyWindow(func(e *policy.Entry) bool { return e.ReusedIDs == policy.KeepSomeReusedIDs })},
	{Suggestion{Setting: "deliverCopiedIds",
		Edit: `set deliverCopiedIds="false" and sendReusedIdToDLQ="false" for a destination to which` +
			` consumers forward whole messages`,
		Effect: "a forward that is repeated with other contents is dropped, and not" +
			" delivered with the redelivered flag",
		Price: "the parts of a split message, retries, and any other message with a known id are" +
			" dropped there"},
		false, anyWindow(func(e *policy.Entry) bool { return !e.ChecksCopiedIDs })},
}

// suggest must follow the checks, because it reads their findings.
func (r *Report) suggest() {
	if r.Verdict() == Refused { // the files may lack whatever has an error
		return
	}
	namesakes := map[string]int{}
	for _, n := range r.network.Nodes {
		namesakes[n.Name]++
	}
	for _, s := range suggestions {
		for _, n := range r.network.Nodes {
			isLinked := len(n.In)+len(n.Out) > 0
			if (isLinked || !s.needsNetwork) && s.appliesTo(r, n) {
				s.Brokers = append(s.Brokers, n.Name)
				label := n.Name
				if namesakes[n.Name] > 1 {
					label = n.File
				}
				s.labels = append(s.labels, label)
			}
		}
		if s.Setting == "routing" {
			s.Edit = r.routingEdit()
		}
		if len(s.Brokers) > 0 {
			r.Suggestions = append(r.Suggestions, s.Suggestion)
		}
	}
}

// routingEdit returns the edit that makes all connectors route. A route ends at a connector with a
// TTL, so a path of several hops that works today can break while only some files are edited.
func (r *Report) routingEdit() string {
	const edit = `give each network connector routing="true" and no TTL`
	if r.hasFarTTL() {
		return edit + " (in all files at once, because a route ends at a connector with a TTL)"
	}
	return edit
}

// hasFarTTL reports whether the TTL of some connector allows more than one hop.
func (r *Report) hasFarTTL() bool {
	return r.anyBridge(func(c *config.Network) bool { return c.ConsumerTTL != 1 || c.MessageTTL != 1 })
}

func (r *Report) anyBridge(is func(*config.Network) bool) bool {
	return slices.ContainsFunc(r.network.Bridges, func(b *topology.Bridge) bool {
		return is(b.Connector)
	})
}

func anyConnector(applies func(*config.Network) bool) func(*Report, *topology.Node) bool {
	return func(_ *Report, n *topology.Node) bool { return slices.ContainsFunc(n.Networks, applies) }
}

func anyWindow(applies func(*policy.Entry) bool) func(*Report, *topology.Node) bool {
	return func(_ *Report, n *topology.Node) bool {
		return anyPolicy(n.Broker,
			func(e *policy.Entry) bool { return e.DuplicateWindow > 0 && applies(e) })
	}
}

// limitsHops reports whether a connector of a broker could cut off a path between the brokers.
func (r *Report) limitsHops(n *topology.Node) bool {
	longestPath := len(r.network.Nodes) - 1
	// A route ends at any connector with a TTL, so once some connectors route, all must.
	isMixed := longestPath > 1 && r.anyBridge(func(c *config.Network) bool { return c.Routed })
	isShort := func(ttl int) bool { return isMixed || (ttl >= 0 && ttl < longestPath) }
	return slices.ContainsFunc(n.Networks, func(c *config.Network) bool {
		return !c.Routed && !c.StaticBridge && (isShort(c.ConsumerTTL) || isShort(c.MessageTTL))
	})
}

func (r *Report) strandsMessages(n *topology.Node) bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool {
		return f.Rule == NoReplay && f.Level == Risk && f.Pos == n.Pos
	})
}
