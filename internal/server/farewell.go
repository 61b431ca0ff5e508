package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage/operate"
)

// A broker that ends its links for a cause of its own tells its peers that cause first. Nobody can
// ask it afterwards, so the peers could only advise to start it. A farewell changes nothing but the
// words of a finding, and a peer that does not know the command ignores it.

// farewellPrefix is followed by an operate.Farewell's Cause, a newline, and its Connector.
const farewellPrefix = network.SurveyPrefix + "bye "

// Limits of the farewells that a broker remembers.
const (
	maxFarewells     = 1000
	maxFarewellBytes = 1000
)

// farewells has, by the peers' names, the farewells since their last links began. It belongs to
// the loop.
type farewells map[string]operate.Farewell

// sendFarewell runs on the loop.
func (b *Broker) sendFarewell(links []*network.Channel, f operate.Farewell) {
	if b.options.NoSharing {
		return
	}
	text := farewellPrefix + f.Cause + "\n" + f.Connector
	for _, link := range links {
		if !link.Closed && link.Out.Room() && len(text) <= maxFarewellBytes {
			link.Out.Send(&message.ControlCommand{Command: text, Optional: true})
		}
	}
}

// onFarewell runs on the loop.
func (mg *management) onFarewell(from *network.Channel, text string) {
	if len(text) > maxFarewellBytes || len(mg.farewells) >= maxFarewells {
		return
	}
	if mg.farewells == nil {
		mg.farewells = farewells{}
	}
	cause, connector, _ := strings.Cut(strings.TrimPrefix(text, farewellPrefix), "\n")
	mg.farewells[from.PeerName] = operate.Farewell{Cause: cause, Connector: connector}
}

// addTo gives the findings about absent peers what those peers have said.
func (all farewells) addTo(findings []operate.Finding) {
	for i := range findings {
		f := &findings[i]
		if farewell, hasSaid := all[f.Absent]; hasSaid {
			f.Farewell = &farewell
		}
	}
}

// tellConnectorStop says farewell to the peers of a network connector. It runs on the loop.
func (b *Broker) tellConnectorStop(n *networkConnector) {
	peers := map[message.BrokerID]bool{}
	for _, c := range b.bridgesOf(n) {
		peers[c.History().LastPeer] = true
	}
	links := slices.DeleteFunc(b.bridgeManager.Channels(),
		func(link *network.Channel) bool { return !link.Dialled || !peers[link.Peer] })
	b.sendFarewell(links, operate.Farewell{Cause: operate.ConnectorStopped, Connector: n.Name})
}

// farewellTime limits how long a broker whose store has failed stays for its farewell.
const farewellTime = 200 * time.Millisecond

// tellStoreFailure says farewell to all peers.
func (b *Broker) tellStoreFailure(cause error) {
	if b.isReplicated() || errors.Is(cause, ErrLeaseLost) {
		return // another process goes on as this broker
	}
	farewell := operate.Farewell{Cause: operate.StoreFailed}
	if errors.Is(cause, syscall.EROFS) {
		farewell.Cause = operate.DiskReadOnly
	}
	_ = within(farewellTime, func(ctx context.Context) error { // the stop goes on in any case
		hasPeers, err := readLoop(ctx, b, func() bool {
			links := surveyHost{b}.Channels()
			b.sendFarewell(links, farewell)
			return len(links) > 0
		})
		if hasPeers {
			<-ctx.Done() // nothing tells when the writers of the links have sent it
		}
		return err
	})
}
