package cli

import (
	"cmp"
	"context"
	"io"
	"slices"
	"text/tabwriter"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
)

// peersCommand is hopwire peers.
type peersCommand struct {
	target.Flags
	JSON bool `help:"Print JSON."`
}

// peersReport is the table of peers of one broker.
type peersReport struct {
	Broker string                        `json:"broker"`
	Peers  manage.List[manage.KnownPeer] `json:"peers"`

	of *target.Broker
}

func readPeers(ctx context.Context, f target.Flags) ([]peersReport, error) {
	brokers, err := f.FindAll(ctx)
	if err != nil {
		return nil, err
	}
	brokers = target.Running(brokers)
	return target.AskAll(ctx, brokers,
		func(ctx context.Context, a *target.Broker) (peersReport, error) {
			peers, err := a.KnownPeers(ctx)
			return peersReport{a.Among(brokers), peers, a}, err
		})
}

// Run lists the peers of the selected brokers.
func (c *peersCommand) Run(ctx context.Context, s *command.Streams) error {
	reports, err := readPeers(ctx, c.Flags)
	if c.JSON && len(reports) > 0 {
		command.WriteJSON(s.Out, reports)
		return err
	}
	for _, r := range reports {
		printPeers(s.Out, r)
	}
	return err
}

func printPeers(out io.Writer, r peersReport) {
	if len(r.Peers) == 0 {
		terminal.Fprintf(out, "broker %s has had no Hopwire peer\n", r.Broker)
		return
	}
	terminal.Fprintf(out, "peers of broker %s\n", r.Broker)
	table := tabwriter.NewWriter(out, 2, 8, 2, ' ', 0)
	terminal.Fprintf(table, "  name\tstate\tid\tnotes\n")
	for _, p := range r.Peers {
		away := command.TextIf(p.State == string(network.PeerAway), "for "+command.Age(p.AwayMs))
		terminal.Fprintf(table, "  %s\t%s\t%s\t%s\n", p.Name, p.State, p.ID,
			command.Notes(away, network.RetireCause(p.Cause).Text(), p.Waiting()))
	}
	_ = table.Flush() // like the other output, it may go to a closed pipe
}

// retireCommand is hopwire retire.
type retireCommand struct {
	target.Flags
	command.ForceFlag
	Peer string `arg:"" name:"peer" help:"The name or the id of the broker that is gone."`
}

// Run retires a peer. One broker that knows it suffices, because that tells the others.
func (c *retireCommand) Run(ctx context.Context, s *command.Streams) error {
	reports, err := readPeers(ctx, c.Flags)
	// The broker to retire is among the hosts of admin/env.sh, and does not answer.
	if err != nil && (len(reports) == 0 || message.KindOf(err) != message.Unavailable) {
		return err
	}
	teller, isLinked, err := c.choose(reports)
	if err != nil {
		return err
	}
	if !isLinked { // otherwise the broker refuses, and says why
		if err := c.Confirm(ctx, s, "retire broker "+c.Peer+" on all brokers"); err != nil {
			return err
		}
	}
	p, err := teller.of.RetirePeer(ctx, c.Peer)
	if err == nil {
		printRetired(s.Out, teller.Broker, p)
	}
	return err
}

// choose returns the broker to ask: one that has a link to the peer and none of its name that is
// away, or else the first that knows the peer.
func (c *retireCommand) choose(reports []peersReport) (r peersReport, isLinked bool, err error) {
	has := func(r peersReport, state network.PeerState) bool {
		return slices.ContainsFunc(r.Peers, func(p manage.KnownPeer) bool {
			return (p.Name == c.Peer || p.ID == c.Peer) && p.State == string(state)
		})
	}
	for _, r := range reports {
		if has(r, network.PeerLinked) && !has(r, network.PeerAway) {
			return r, true, nil
		}
	}
	for _, r := range reports {
		if has(r, network.PeerAway) || has(r, network.PeerRetired) {
			return r, false, nil
		}
	}
	return r, false, message.Errorf(message.NotFound, "no running broker has had a Hopwire peer %s;"+
		" hopwire peers lists the peers", cmp.Or(c.Peer, "without a name"))
}

func printRetired(out io.Writer, on string, p *manage.RetiredPeer) {
	terminal.Fprintf(out, "broker %s has retired %s, and tells the other brokers\n", on, p.Name)
	if p.InDoubt > 0 {
		terminal.Fprintf(out, "  %s in doubt on %s: released as redelivered, because %s may have"+
			" delivered them\n", plural.Of(p.InDoubt, "message"), on, p.Name)
	}
	fate := "kept until you run hopwire adopt-durable or remove-durable"
	if p.Follow {
		fate = "kept for the subscribers, which get them on any broker"
	}
	if p.Kept > 0 {
		terminal.Fprintf(out, "  %s on %s for its durable subscribers: %s\n",
			plural.Of(p.Kept, "message"), on, fate)
	}
	terminal.Fprintf(out, "The messages in its own store stay there. Take its address out of the"+
		" network connectors; if it links again, it is a peer again.\n")
}
