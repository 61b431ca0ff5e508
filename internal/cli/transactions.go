package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// transactionsCommand is hopwire transactions.
type transactionsCommand struct {
	brokerFlag
	jsonFlag
	Commit   *string `xor:"outcome" help:"Force this transaction to commit." placeholder:"XID"`
	Rollback *string `xor:"outcome" help:"Force this transaction to roll back." placeholder:"XID"`
}

// Run lists the prepared transactions, or commits or rolls back one.
func (c *transactionsCommand) Run(ctx context.Context, s *command.Streams) error {
	for option, xid := range map[string]*string{"--commit": c.Commit, "--rollback": c.Rollback} {
		if xid != nil && strings.TrimSpace(*xid) == "" {
			return command.UsageError(option + " needs an XID; hopwire transactions lists the prepared ones")
		}
	}
	brokers, err := c.findAll(ctx)
	if err != nil {
		return err
	}
	brokers = running(brokers)
	switch {
	case c.Commit != nil:
		return decide(ctx, s, brokers, *c.Commit, true)
	case c.Rollback != nil:
		return decide(ctx, s, brokers, *c.Rollback, false)
	}
	all, err := askAll(ctx, brokers, func(ctx context.Context, a *localBroker) (*manage.Status,
		error) {
		return a.Status(ctx)
	})
	sortBrokers(all)
	if c.JSON {
		var lists manage.List[listing[manage.Transaction]]
		for _, st := range all {
			lists = append(lists, listing[manage.Transaction]{st.Broker, st.Transactions})
		}
		writeJSON(s.Out, lists)
		return err
	}
	names := map[string]int{}
	for _, st := range all {
		names[st.Broker]++
	}
	for _, st := range all {
		process := command.TextIf(names[st.Broker] > 1, fmt.Sprintf(" pid %d", st.PID))
		terminal.Fprintf(s.Out, "broker %s%s  %s\n", st.Broker, process,
			plural.Of(len(st.Transactions), "prepared transaction"))
		for i := range st.Transactions {
			terminal.Fprintf(s.Out, "  %s\n", transaction(&st.Transactions[i]))
		}
	}
	return err
}

// decide commits or rolls back the transaction on every broker that has it.
func decide(ctx context.Context, s *command.Streams, brokers []*localBroker, xid string,
	commit bool) error {
	how := "rolled back"
	if commit {
		how = "committed"
	}
	ended, err := askAll(ctx, brokers, func(ctx context.Context, a *localBroker) (string, error) {
		err := a.Decide(ctx, xid, commit)
		if message.KindOf(err) == message.NotFound {
			return "", nil // another may have it
		}
		return a.among(brokers), err
	})
	n := 0
	for _, name := range ended {
		if name != "" {
			n++
			terminal.Fprintf(s.Out, "broker %s: %s was %s\n", name, xid, how)
		}
	}
	if err == nil && n == 0 {
		return message.Errorf(message.NotFound, "no broker (%s) has a prepared transaction %s; see"+
			" hopwire transactions%s", names(brokers), xid, xidSpellingHint(xid))
	}
	return err
}

// xidForm matches an XID as Hopwire and ActiveMQ's Java client print it.
var xidForm = regexp.MustCompile(`^XID:\[-?\d+,globalId=([0-9a-f]*),branchId=([0-9a-f]*)\]$`)

// xidSpellingHint returns a hint if the XID looks like the Java client's form, which omits leading
// zeros.
func xidSpellingHint(xid string) string {
	parts := xidForm.FindStringSubmatch(xid)
	if parts == nil || len(parts[1])%2 == 0 && len(parts[2])%2 == 0 {
		return ""
	}
	return "; Hopwire writes each byte with two digits (globalId=06f0), while the Java client" +
		" omits a leading zero (globalId=6f0)"
}

// transaction formats a prepared transaction as one line.
func transaction(x *manage.Transaction) string {
	lost := ""
	if x.Lost > 0 {
		lost = fmt.Sprintf("; the store lost %d of its messages, so it can only be rolled back", x.Lost)
	}
	return fmt.Sprintf("%s for %s: %s sent, %s acknowledged%s", x.ID, age(x.SinceMs),
		plural.Of(x.Sends, "message"), plural.Of(x.Acks, "message"), lost)
}
