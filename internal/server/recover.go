package server

import (
	"context"
	"fmt"
	"slices"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/persistence"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/replicated"
)

// Recovery is the result of Setup.Recover.
type Recovery struct {
	replicated.Recovery
	// Member is this broker's address, and Voters are the members of the new group, as in its file.
	Member string
	Voters []string
}

// Replicated reports whether the broker is a member of a replicated store.
func (s *Setup) Replicated() bool { return s.config.Broker().Persistence.Replication != nil }

func isLearner(c *config.Broker) bool {
	r := c.Persistence.Replication
	return r != nil && slices.Contains(r.Learners, r.Address)
}

// Recover takes a stopped member out of its group, so that it founds a new one at its next start.
// With dryRun it only describes the member.
func (s *Setup) Recover(ctx context.Context, dryRun bool) (*Recovery, error) {
	own, dir := s.config.Broker().Persistence.Replication, s.StoreDirectory()
	switch {
	case own == nil:
		return nil, fmt.Errorf("%w: broker %s has no <replicatedStore>, so it has no group to recover;"+
			" for a damaged store, see hopwire repair", ErrRefused, s.Name())
	case !disk.Exists(dir):
		return nil, errNoStore(dir, "recover")
	}
	if err := s.checkOwner(); err != nil {
		return nil, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	params := s.offlineParams(fail)
	found, err := persistence.Recover(ctx, params, true)
	switch {
	case err != nil:
	case len(found.Members) == 0 && found.Damage == "":
		err = message.Errorf(message.IllegalState, "store %s: it is in no group, because it has been"+
			" recovered already or has never got a copy; there is nothing to recover", dir)
	case dryRun:
	case isLearner(s.config.Broker()): // the voters would found an empty group
		err = fmt.Errorf("%w: %s: a learner cannot found a group; move %s from learners to members",
			ErrRefused, own.Pos, own.Address)
	default:
		found, err = persistence.Recover(ctx, params, false)
	}
	if err != nil {
		return nil, err
	}
	return &Recovery{Recovery: found, Member: own.Address, Voters: own.Voters}, nil
}

// setMember takes the running member, which is replaced when it rebuilds itself.
func (x *slave) setMember(m replicated.Recoverer) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.member = m
}

// Recover implements operate.Recoverer.
func (x *slave) Recover(ctx context.Context, founder string) error {
	if err := manage.MayChange(ctx); err != nil {
		return err
	}
	x.mu.Lock()
	m := x.member
	x.mu.Unlock()
	if m == nil {
		return x.refusal()
	}
	if err := m.Recover(ctx, founder); err != nil {
		return err
	}
	x.log.Warn("operator action", "what", "members recover "+founder, "by", manage.Operator(ctx))
	return nil
}
