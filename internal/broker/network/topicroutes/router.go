package topicroutes

import (
	"hopwire/internal/broker/advisory"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Bridges are the bridges' subscriptions. Package peering implements it.
type Bridges interface {
	// ResumeReleased resumes the bridge that reads s, if it has waited for a dest.Durable.Hold that
	// is over. It reports whether it did.
	ResumeReleased(s *dest.Durable) bool
}

// Deps are the parts of the core that the Router uses.
type Deps struct {
	Runtime    *core.Runtime
	Journal    *journal.Journal
	Dests      *dest.Registry
	Peers      *peers.Directory
	Ingress    *ingress.Ingress
	Advisories *advisory.Publisher
	Channels   *channels.Table
	Bridges    Bridges
}

// Router routes the topic messages of one broker. It implements dest.Router.
type Router struct {
	rt         *core.Runtime
	journal    *journal.Journal
	dests      *dest.Registry
	peers      *peers.Directory
	ingress    *ingress.Ingress
	advisories *advisory.Publisher
	channels   *channels.Table
	bridges    Bridges

	beyond message.BrokerID // the target of this broker's summary routes
	plan   plan             // reused for every message
}

// New returns a Router that listens for retired peers.
func New(d Deps) *Router {
	r := &Router{
		rt:         d.Runtime,
		journal:    d.Journal,
		dests:      d.Dests,
		peers:      d.Peers,
		ingress:    d.Ingress,
		advisories: d.Advisories,
		channels:   d.Channels,
		bridges:    d.Bridges,
		beyond:     network.Beyond(d.Runtime.ID),
		plan:       newPlan(),
	}
	d.Peers.Retired.Add(r.divertFrom)
	return r
}
