package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/config"
	"hopwire/internal/config/uri"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/server/deployed"
	"hopwire/internal/server/readiness"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
)

// changeTimeout is how long a change of the members may take. It needs a few writes.
const changeTimeout = 30 * time.Second

// groupOf converts a member's view of its group, which may be nil.
func groupOf(s *member.Status) *manage.Group {
	if s == nil {
		return nil
	}
	g := &manage.Group{Address: s.Address, Master: s.Master, Term: int64(s.Term), Full: s.NoRoom,
		Problem: string(s.Problem.Kind), Switching: s.Switching, OtherMaster: s.OtherMaster,
		BestCopy: s.BestCopy, SpareVoters: s.SpareVoters()}
	if s.NoRecovery != nil {
		g.NoRecovery = s.NoRecovery.Error()
	}
	if s.Problem.Kind != "" {
		g.Advice = new(manage.Advice(s.Problem.Advice))
	}
	if s.Problem.Kind == member.NoMajority {
		g.Advice.Text = fmt.Sprintf("nothing is confirmed (%s): %s", message.NoMajority, s.Problem.Text)
	}
	for i := range s.Members {
		m := &s.Members[i]
		g.Members = append(g.Members, memberOf(m))
		if m.Address == s.Address && s.Problem.Kind != member.Excluded {
			g.Role = string(m.Role)
		}
	}
	for _, l := range s.Links {
		g.Links = append(g.Links, manage.MemberLink{Member: l.Ends[0], Other: l.Ends[1],
			Fault: string(l.Fault), LossPercent: l.LossPercent, Breaks: l.Breaks})
	}
	return g
}

func memberOf(m *member.Info) manage.Member {
	out := manage.Member{Address: m.Address, Role: string(m.Role), Condition: string(m.Condition),
		Lag: int64(m.Lag), SilentMs: m.Silent.Milliseconds(), Version: m.Version, Error: m.Fault,
		SlowWriteMs: m.SlowWrite.Milliseconds(), Superseded: m.IsSuperseded,
		Differs: strings.Join(m.Differs, ","), Stuck: string(m.Stuck), StuckError: m.StuckError,
		UnreachedPeers: strings.Join(m.LostRoutes, " ")}
	if m.IsBehindKnown {
		out.BehindMs = new(m.Behind.Milliseconds())
	}
	if r := m.Readiness; r != nil {
		out.InvalidFile = r.InvalidFile
		out.ClosedPort = r.ClosedPort
		out.Deployment = deployed.Decode(r.Deployment)
		if r.CertificateEnd != 0 {
			out.CertificateExpiresInMs = new(r.CertificateEnd - time.Now().UnixMilli())
		}
	}
	return out
}

// watchReadiness returns nil unless the broker is a member of a group.
func (b *Broker) watchReadiness(s *Setup) *readiness.Watcher {
	if !s.Replicated() {
		return nil
	}
	return readiness.Watch(readiness.Sources{Token: b.config.Persistence.Replication.Token,
		CertificateEnd: b.keys.CertificateEnd, Web: s.servedHTTP(), HasClosedPort: b.relay.hasClosedPort,
		Routes:     func(ctx context.Context) []readiness.Route { return b.routesToTest(ctx, s) },
		Lapses:     b.lapses.ongoing,
		Machine:    b.memberMachine,
		Deployment: func() string { return deployed.Encode(b.deployment.Current()) },
		Config: func() (*config.Broker, bool) {
			if b.followsFile() {
				return cmp.Or(s.reloaded.Load(), s).config.Broker(), !b.reloader.isInvalid.Load()
			}
			info, err := os.Stat(b.file)
			wasTemporary := err != nil || !info.Mode().IsRegular()
			return b.config, wasTemporary || b.edits.current(b.file, b.options.config()) != nil
		}})
}

// decidedHandOver is replicated.Store.HandOver. For any other store it never delivers.
func (b *Broker) decidedHandOver() <-chan member.HandOver {
	if st, is := b.store.(*replicated.Store); is {
		return st.HandOver()
	}
	return nil
}

func (b *Broker) logHandOver(h member.HandOver) {
	if h.Cause == member.SlowDisk {
		b.log.Warn("this member's disk slows the group down; handing over", "to", h.To)
		return
	}
	b.log.Warn("handing over", "to", h.To, "why", string(h.Cause))
}

// isReplicated reports whether the broker is the master of a group.
func (b *Broker) isReplicated() bool {
	_, is := b.store.(*replicated.Store)
	return is
}

// members returns the master's view of its group, or nil if its store is not replicated.
func (b *Broker) members() *manage.Group {
	if st, is := b.store.(*replicated.Store); is {
		return groupOf(st.Status())
	}
	return nil
}

// storeToChange returns the store whose group an operator wants to change.
func (b *Broker) storeToChange(ctx context.Context) (*replicated.Store, error) {
	if err := manage.MayChange(ctx); err != nil {
		return nil, err
	}
	st, is := b.store.(*replicated.Store)
	switch {
	case !is:
		return nil, message.Errorf(message.IllegalState, "broker %s has no <replicatedStore>, so it has"+
			" no members", b.config.Name)
	case b.stopBegun.Load():
		return nil, message.Errorf(message.Unavailable, "broker %s is handing over; try again on the"+
			" next master", b.config.Name)
	}
	return st, nil
}

func parseMember(text string) (string, error) {
	address, err := uri.MemberAddress(text)
	if err != nil {
		return "", message.Errorf(message.IllegalState, "%w", err)
	}
	return address, nil
}

var memberChanges = map[operate.MemberAction]member.ChangeKind{operate.AddMember: member.Add,
	operate.AddLearner: member.AddLearner, operate.PromoteMember: member.Promote,
	operate.RemoveMember: member.Remove, operate.SwitchSites: member.Switch}

// ChangeMember implements operate.Membership.
func (b *Broker) ChangeMember(ctx context.Context, action operate.MemberAction, text string) error {
	st, err := b.storeToChange(ctx)
	if err != nil {
		return err
	}
	kind, known := memberChanges[action]
	if !known {
		return message.Errorf(message.IllegalState, "unknown change of a member: %.40q", action)
	}
	address, err := parseMember(text)
	if err != nil {
		return err
	}
	// The file needs a securityToken only if it names another machine.
	if r := b.config.Persistence.Replication; (kind == member.Add || kind == member.AddLearner) &&
		!uri.OnLoopback(address) && uri.OnLoopback(r.Address) {
		return message.Errorf(message.IllegalState, "%s could not reach this member, whose address %s is"+
			" on loopback; add a member on this machine", address, r.Address)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, changeTimeout, message.Errorf(message.Unavailable,
		"no majority has stored the change within %s; see with hopwire members whether it was made",
		changeTimeout))
	defer cancel()
	err = st.Change(ctx, kind, address)
	switch {
	case err == nil:
		b.logAction(ctx, fmt.Sprintf("members %s %s", action, address))
	case ctx.Err() != nil, message.KindOf(err) == message.Unavailable:
		b.logAction(ctx, fmt.Sprintf("members %s %s, with an unknown outcome", action, address))
	}
	return err
}

// Transfer implements operate.Membership.
func (b *Broker) Transfer(ctx context.Context, address string) (*operate.Successor, error) {
	st, err := b.storeToChange(ctx)
	if err == nil && address != "" {
		address, err = parseMember(address)
	}
	if err != nil {
		return nil, err
	}
	if !b.transferring.CompareAndSwap(false, true) { // another Prefer would replace the choice
		return nil, message.Errorf(message.Unavailable, "another transfer is under way")
	}
	// A script may run the command on each member before it stops that one.
	asked, _ := ctx.Value(relayingMember{}).(string)
	if address, err = st.Prefer(address, asked); err != nil {
		b.transferring.Store(false)
		return nil, err
	}
	b.logAction(ctx, "members transfer "+address)
	b.transfer <- address
	return &operate.Successor{Address: address}, nil
}

// observe logs an event of the core. The reads and writes of a deposed master fail, but the log has
// the cause already, and there is nothing to repair.
func (b *Broker) observe(e event.Event) {
	if e.Kind != event.StoreProblem || !b.isDeposed() {
		b.events.Broker(e)
	}
}

func (b *Broker) logAction(ctx context.Context, what string) {
	b.log.Warn("operator action", "what", what, "by", manage.Operator(ctx))
	b.history.note(operate.Incident{Kind: operate.OperatorAction, Text: what,
		By: manage.Operator(ctx)})
}

// memberOutcome returns the result of Wait for the master of a group, whose stop has ended with
// err. asked says that the broker is not to start again.
func (b *Broker) memberOutcome(err error, asked, transferred bool) error {
	lost := errors.Is(err, ErrLeaseLost)
	switch {
	case asked && lost: // as when all members are stopped at once
		b.log.Warn("the broker stopped without a majority; no confirmed message is lost, but delivered"+
			" ones may be delivered again", "why", err.Error())
		return nil
	case asked, lost, !transferred:
		return err
	case err != nil:
		b.log.Warn("the hand-over was not clean", "error", err)
	}
	return message.Errorf(message.Unavailable, "%w: the master's role has been transferred",
		ErrLeaseLost)
}
