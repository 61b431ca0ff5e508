package config

import "strings"

// Clients is the operator's answer to the question which brokers a client may use. The brokers
// cannot find that out, because one client that moves sends the same frames as two clients with one
// id. The answer is no attribute, because ActiveMQ refuses a file with an unknown attribute.
type Clients string

// The answers. "" means that there is none.
const (
	AnyBroker Clients = "any-broker" // as roamingClients="true"
	OwnBroker Clients = "own-broker" // the brokers are separate sites
)

// ClientsVariable is the environment variable for Options.Clients.
const ClientsVariable = "HOPWIRE_CLIENTS"

// HasSeparateSites reports whether a client id on another broker is another client's.
func (b *Broker) HasSeparateSites() bool { return b.Clients == OwnBroker && !b.RoamingClients }

// clients returns the answer from the options, or else from the environment.
func (b *builder) clients(at Pos) Clients {
	source, given := "--clients", string(b.opts.Clients)
	if given == "" {
		if value, isSet := b.opts.LookupEnv(ClientsVariable); isSet {
			source = ClientsVariable
			given = value
		}
	}
	answer := Clients(strings.ToLower(strings.TrimSpace(given)))
	if answer == "" || answer == AnyBroker || answer == OwnBroker {
		return answer
	}
	b.Problem(at, "%s is %.40q", source, given).Fix("use %s or %s", AnyBroker, OwnBroker)
	return ""
}

// roamsByAnswer reports whether the answer stands for roamingClients. The attribute wins.
func roamsByAnswer(broker *bean, answer Clients) bool {
	return answer == AnyBroker && !broker.has("roamingClients")
}

// reviewAnswer says what any-broker changes in a file that was not written for it, and what that
// file lacks.
func (b *builder) reviewAnswer(n *bean, out *Broker) {
	if !roamsByAnswer(n, out.Clients) {
		return
	}
	for _, c := range out.Networks {
		switch {
		case c.Routed && b.opts.OneHop:
			b.Notice(c.Pos, Warning, Differs, "network connector %s routes, although the broker has"+
				" --one-hop", c.Name).
				So("with --clients=any-broker, messages cross any number of bridges to reach a client").
				Fix(`to keep one hop, set networkTTL="1"`)
		case !c.NoTTL:
			b.Caution(c.Pos, "network connector %s has a TTL, and the broker has --clients=any-broker",
				c.Name).
				So("client ids and subscriptions follow their clients only as far as the TTL allows").
				Fix("remove the TTL, unless it reaches every broker that clients use")
		}
	}
	if len(out.Networks) > 0 && out.Name == "localhost" {
		b.Caution(n.pos, "the broker has the default name, and --clients=any-broker").
			So("brokers that share a name take each other for one broker that has been rebuilt").
			Fix("give each broker its own brokerName")
	}
}
