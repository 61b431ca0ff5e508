package cli

import (
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/explanation"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// This file is hopwire explain without a name.

// listAttention prints what needs attention in the networks of the selected brokers.
func (c *explainCommand) listAttention(ctx context.Context, out io.Writer) error {
	if c.Message != "" {
		return command.UsageError("--message needs the name of the message's destination")
	}
	brokers, missing, err := c.Find(ctx)
	if err != nil {
		return err
	}
	answers, err := target.AskAll(target.AskingPeers(ctx), brokers,
		func(ctx context.Context, a *target.Broker) (*operate.NetworkAttention, error) {
			return fetchAttention(ctx, a, c.Local)
		})
	all := operate.MergeAttention(answers)
	addUsersAndHosts(ctx, brokers, all.Findings)
	all.ByCause = operate.MergeByCause(all, len(brokers) > 1)
	switch {
	case c.JSON:
		command.WriteJSON(out, all)
	case len(all.Brokers) > 0:
		c.printAttention(out, all)
	}
	return errors.Join(err, missing)
}

// addUsersAndHosts completes the findings from which a peer has kept its users and hosts. It asks
// that peer with the operator's login, as the console does. A finding stays if that fails.
func addUsersAndHosts(ctx context.Context, brokers []*target.Broker, findings []operate.Finding) {
	i := slices.IndexFunc(brokers, func(a *target.Broker) bool { return a.Err == nil && a.URL != "" })
	if i < 0 {
		return
	}
	ctx, cancel := target.ForAddition(ctx)
	defer cancel()
	own := map[string][]operate.Finding{}
	for j := range findings {
		f := &findings[j]
		if _, isAsked := own[f.Broker]; f.Abridged && !isAsked {
			own[f.Broker] = findingsAt(ctx, brokers[i], f.Broker)
		}
		k := slices.IndexFunc(own[f.Broker], func(g operate.Finding) bool {
			return g.Reason == f.Reason && g.Subject == f.Subject && g.Severity == f.Severity
		})
		if f.Abridged && k >= 0 {
			f.Text = own[f.Broker][k].Text
			f.Abridged = own[f.Broker][k].Abridged
			own[f.Broker] = slices.Delete(own[f.Broker], k, k+1)
		}
	}
}

// findingsAt asks a broker through another one, and returns nil if that fails.
func findingsAt(ctx context.Context, through *target.Broker, broker string) []operate.Finding {
	answer, err := allbrokers.Get[operate.NetworkAttention](ctx, through,
		"/at/"+url.PathEscape(broker)+"/attention", url.Values{"local": {"true"}})
	if err != nil {
		return nil
	}
	return answer.Findings
}

// fetchAttention also answers for a broker that waits to start.
func fetchAttention(ctx context.Context, a *target.Broker, local bool,
) (*operate.NetworkAttention, error) {
	if !a.IsStarting() {
		return a.Attention(ctx, operate.AttentionQuery{Local: local})
	}
	s, err := a.Status(ctx)
	if err != nil {
		return nil, err
	}
	if s.Waits != "" {
		return target.SlaveAttention(ctx, a, s, local), nil
	}
	return a.Attention(ctx, operate.AttentionQuery{Local: local}) // it has started meanwhile
}

// maxNamedBrokers limits the brokers that a line names.
const maxNamedBrokers = 5

func (c *explainCommand) printAttention(out io.Writer, all *operate.NetworkAttention) {
	where := plural.Of(len(all.Brokers), "broker")
	if len(all.Brokers) <= maxNamedBrokers {
		where = plural.Form(len(all.Brokers), "broker ", "brokers ") + strings.Join(all.Brokers, ", ")
	}
	merged := all.ByCause
	counts := operate.Attention{Critical: merged.Critical, Warnings: merged.Warnings,
		Notices: merged.Notices}
	if counts.Total() == 0 {
		terminal.Fprintf(out, "Nothing needs attention on %s.\n", where)
	} else {
		terminal.Fprintf(out, "On %s: %s.\n", where, explanation.CountFindings(&counts))
	}
	shown, _ := firstFew(c.All, merged.Findings, maxListed)
	for _, m := range shown {
		m.Broker = operate.SomeNames(m.Brokers)
		explanation.PrintFinding(out, &m.Finding)
		if m.Abridged {
			m.Details = "hopwire explain on " + m.Broker + " names the users and the hosts"
		}
		if m.Details != "" {
			terminal.Fprintf(out, "  Details: %s.\n", m.Details)
		}
	}
	how := "hopwire explain --all"
	if len(shown) == len(merged.Findings) {
		how = "hopwire explain --local --all on each broker, or the console's lists"
	}
	andMore(out, counts.Total()-len(shown), "finding", "", how)
	if len(all.Unanswered) > 0 {
		terminal.Fprintln(out, "")
		printUnanswered(out, all.Unanswered)
	}
}
