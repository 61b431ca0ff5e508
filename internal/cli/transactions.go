package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// transactionsCommand is hopwire transactions.
type transactionsCommand struct {
	target.Flags
	command.JSONFlag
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
	switch {
	case c.Commit != nil:
		return c.decide(ctx, s, *c.Commit, "committed")
	case c.Rollback != nil:
		return c.decide(ctx, s, *c.Rollback, "rolled back")
	}
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	all, err := target.AskAll(ctx, target.Running(brokers),
		func(ctx context.Context, a *target.Broker) (*manage.Status, error) {
			return a.PartialStatus(ctx, operate.StatusQuery{})
		})
	sortBrokers(all)
	if c.JSON {
		var lists manage.List[command.Listing[manage.Transaction]]
		for _, st := range all {
			lists = append(lists,
				command.Listing[manage.Transaction]{Broker: st.Broker, Items: st.Transactions})
		}
		command.WriteJSON(s.Out, lists)
		return err
	}
	names := map[string]int{}
	for _, st := range all {
		names[st.Broker]++
	}
	for _, st := range all {
		if st.Waits != "" { // "0 prepared transactions" would not be true of its store
			terminal.Fprintf(s.Out, "broker %s  prepared transactions unknown: %s\n", st.Broker, st.Waits)
			continue
		}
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
func (c *transactionsCommand) decide(ctx context.Context, s *command.Streams, xid, outcome string,
) error {
	return c.ChangeOwners(ctx, s.Out, xid+" was "+outcome,
		"a prepared transaction "+xid+"; see hopwire transactions"+xidSpellingHint(xid),
		func(ctx context.Context, a *target.Broker) error { return a.Decide(ctx, xid, c.Commit != nil) })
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
