package persistence

import (
	"context"
	"fmt"
	"sync"

	"hopwire/internal/domain/message"
	"hopwire/internal/persistence/backup"
	"hopwire/internal/store"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
	"hopwire/internal/store/replicated/peer"
)

// MemberLogKey names the field with a member's own address, which each line of its store has.
const MemberLogKey = "self"

// Replicated runs a member of a replicatedStore, and returns its *replicated.Store when the group
// has made it the master. Every member begins as a slave.
func Replicated(ctx context.Context, p Params) (store.Store, error) {
	o := memberOptions(ctx, p)
	if p.Offline {
		return replicated.OpenOffline(ctx, o)
	}
	if p.NoWait {
		return nil, message.Errorf(message.IllegalState, "store %s: a member of a group waits as a"+
			" slave until it is elected, so it cannot run with --no-wait or in a hand-over", p.Dir)
	}
	// The first status shows that the port and the directory are this member's.
	var announce sync.Once
	defer announce.Do(func() {})
	o.OnStatus = func(s *member.Status) {
		if p.OnGroup != nil {
			p.OnGroup(s)
		}
		announce.Do(func() {
			what := "waiting as slave until its group elects it"
			if s.IsLearner() {
				what = "waiting as a learner, which keeps a copy and is never elected"
			}
			p.OnWait(fmt.Sprintf("store %s: member %s: %s", p.Dir, o.Member.Address, what))
		})
	}
	st, err := replicated.Open(ctx, o)
	if err != nil {
		return nil, err
	}
	return st, nil
}

// MemberDialer connects to the Params.OnCommands or Params.OnClient of another member.
type MemberDialer = peer.Dialer

// ErrNoToken is the error of a MemberDialer in a group without a securityToken.
var ErrNoToken = peer.ErrNoToken

// Recover is replicated.Recover for the stopped member that p describes.
func Recover(ctx context.Context, p Params, dryRun bool) (replicated.Recovery, error) {
	return replicated.Recover(ctx, memberOptions(ctx, p), dryRun)
}

func memberOptions(ctx context.Context, p Params) replicated.Options {
	r := p.Config.Replication
	log := p.Log.With(MemberLogKey, r.Address) // the store logs the others as member
	return replicated.Options{
		Member: member.Options{Address: r.Address, Voters: r.Voters, Learners: r.Learners,
			Weight: r.Weight, Version: p.Version, TakesRelayed: p.OnClient != nil,
			Tuning: member.Tuning{ElectionTimeout: r.ElectionTimeout}},
		Disk: diskOptions(ctx, p), Copier: backup.Replicas{}, Log: log,
		OnLease: p.OnLease, OnFatal: p.OnFatal, Readiness: p.Readiness, OnStart: p.OnMember,
		Listen: func(to replicated.Receiver) (replicated.Network, error) {
			network, err := peer.Listen(peer.Options{Bind: r.Bind.Text(), Address: r.Address,
				Token: r.Token, Keys: p.Keys, Log: log, Commands: p.OnCommands, Clients: p.OnClient}, to)
			if err != nil {
				return nil, fmt.Errorf("%s: <replicatedStore>: %w", r.Pos, err)
			}
			if p.OnPort != nil {
				p.OnPort(network)
			}
			return network, nil
		},
	}
}
