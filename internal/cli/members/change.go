package members

import (
	"context"
	"fmt"
	"io"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/config/uri"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// Request has the arguments of hopwire members.
type Request struct {
	Action  string `arg:"" enum:"${memberActions}" default:"list" help:"@memberVerb"`
	Address string `arg:"" optional:"" help:"@memberAddress"`
	Learner bool   `help:"With add: the member keeps a copy, but never votes."`

	AcceptLoss bool `help:"With recover: give up what only the missing members have."`
}

// Actions are the values of Request.Action.
const Actions = "list,add,promote,remove,transfer,switch,recover"

const (
	transferAction = "transfer"
	recoverAction  = "recover"
)

// IsChange reports whether the request changes a group.
func (r *Request) IsChange() bool { return r.Action != "list" }

// Check refuses arguments that do not fit together.
func (r *Request) Check(json bool) error {
	switch {
	case r.Learner && r.Action != string(operate.AddMember):
		return command.UsageError("--learner is for hopwire members add")
	case r.AcceptLoss && r.Action != recoverAction:
		return command.UsageError("--accept-loss is for hopwire members recover")
	case r.Address != "" && r.Action == recoverAction:
		return command.UsageError("hopwire members recover takes no address; it picks the best copy")
	case json && r.IsChange():
		return command.UsageError("--json is for the list of members")
	case r.Address == "" && r.IsChange() && r.Action != transferAction &&
		r.Action != recoverAction:
		return command.UsageError("hopwire members " + r.Action + " needs the member's HOST:PORT")
	case r.Address == "":
		return nil
	case !r.IsChange():
		return command.UsageError("the list takes no address; select a broker with --broker or --url")
	}
	if _, err := uri.MemberAddress(r.Address); err != nil {
		return command.UsageError(err.Error())
	}
	return nil
}

// outcomes say what a change has done, and what is left to the operator.
var outcomes = map[operate.MemberAction]string{
	operate.AddMember: "was added, and votes as soon as it has caught up; start it with an empty" +
		" directory, and add it to members in each file",
	operate.AddLearner: "was added as a learner; start it with an empty directory, and add it to" +
		" learners in each file",
	operate.PromoteMember: "was promoted, and votes as soon as it has caught up; move it to members" +
		" in each file",
	operate.RemoveMember: "was removed; stop it, and take it out of each file",
}

// Change makes the change. groups is a result of OnePerGroup. A slave passes it to its master.
func (r *Request) Change(ctx context.Context, out io.Writer, groups []Broker) error {
	b, err := single(groups)
	if err != nil {
		return err
	}
	switch r.Action {
	case transferAction:
		return transfer(ctx, out, b, r.Address)
	case recoverAction:
		return recoverGroup(ctx, out, b, r.AcceptLoss)
	case string(operate.SwitchSites):
		return switchSites(ctx, out, b, r.Address)
	}
	action := operate.MemberAction(r.Action)
	if r.Learner {
		action = operate.AddLearner
	}
	if err := b.master().ChangeMember(ctx, action, r.Address); err != nil {
		return err
	}
	terminal.Fprintf(out, "broker %s: %s %s\n", b.Name, r.Address, outcomes[action])
	return nil
}

// master returns the client for a change. A slave that cannot ask its master says so.
func (b Broker) master() *control.Client {
	if b.Presence.Relays {
		return b.Master()
	}
	return b.Client
}

// single returns the member of the only group. A namesake with a problem does not count as another
// group, because it may be waiting to be added.
func single(groups []Broker) (Broker, error) {
	first := groups[0]
	for _, b := range groups[1:] {
		if b.Name != first.Name || b.Presence.Group.Problem == "" {
			return first, command.UsageError("members of several groups are running; select one with" +
				" --broker NAME or --pid PID, which hopwire status shows")
		}
	}
	return first, nil
}

// A transfer is awaited for longer than the phases of a clean stop can take.
const (
	transferTimeout = 2 * time.Minute
	pollInterval    = 20 * time.Millisecond
)

// transfer hands the master's role over, and waits until the member knows of a new one.
func transfer(ctx context.Context, out io.Writer, b Broker, address string) error {
	successor, err := b.master().Transfer(ctx, address)
	if err != nil {
		return err
	}
	old := b.Presence.Group
	g := await(ctx, b, func(g *manage.Group) bool { return g.Term > old.Term })
	switch {
	case g == nil:
		return message.Errorf(message.Unavailable, "broker %s: %s began to hand over to %s, but has not"+
			" reported a new master; run hopwire members on another member", b.Name, old.Master,
			successor.Address)
	case g.Master == old.Master, address != "" && g.Master != successor.Address:
		return fmt.Errorf("broker %s: %s did not take over, and %s was elected; see their logs", b.Name,
			successor.Address, g.Master)
	}
	terminal.Fprintf(out, "broker %s: %s is the master now, and %s a slave\n", b.Name, g.Master,
		old.Master)
	return nil
}

// await returns the member's view once that has a master and passes a test, or nil after
// transferTimeout.
func await(ctx context.Context, b Broker, test func(*manage.Group) bool) *manage.Group {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	for rungroup.Sleep(ctx, pollInterval) == nil {
		p, err := b.Ping(ctx) // it fails while the broker starts again in another role
		if err == nil && p.Group != nil && p.Group.Master != "" && test(p.Group) {
			return p.Group
		}
	}
	return nil
}
