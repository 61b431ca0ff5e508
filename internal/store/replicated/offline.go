package replicated

import (
	"context"
	"errors"
	"io"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/replicated/member"
	"hopwire/internal/store/replicated/raftlog"
)

// OpenOffline opens the store of a member that is not running, for a backup or a restore. It needs
// no majority, and has the writes that this member knew to be committed. Only a store that is in no
// group can be written.
func OpenOffline(ctx context.Context, o Options) (store.Store, error) {
	data, err := disk.Open(ctx, o.storeOptions())
	if err != nil {
		return nil, err
	}
	state, err := member.ReadState(data)
	if err == nil && state.Group == nil {
		return data, nil
	}
	var superseded member.Succession
	if err == nil {
		superseded, err = o.readSuperseded()
	}
	if err == nil {
		err = o.withLog(ctx, func(log *raftlog.Log) error {
			if superseded.Group == state.Group.ID { // it will never learn which entries were committed
				return replay(ctx, data, log, &state, log.Last())
			}
			return replay(ctx, data, log, &state, log.HardState().GetCommit())
		})
	}
	if err != nil {
		return nil, errors.Join(o.errorf(err), data.Close())
	}
	return offline{data, o.Disk.Dir}, nil
}

// offline is the store of a stopped member of a group.
type offline struct {
	*disk.Store
	dir string
}

// Apply implements store.Store.
func (s offline) Apply([]*store.Batch) error {
	return message.Errorf(message.IllegalState, "store %s: it belongs to a group, so only the group's"+
		" master can write to it; use an empty directory", s.dir)
}

// Snapshot implements store.Store.
func (s offline) Snapshot() (store.Snapshot, error) { return contentOf(s.Store) }

func (o *Options) withLog(ctx context.Context, use func(*raftlog.Log) error) error {
	st, err := openLog(ctx, o)
	if err != nil {
		return err
	}
	log, err := raftlog.Open(st)
	if err == nil {
		err = use(log)
	}
	return errors.Join(err, st.Close())
}

// replay applies the entries of a log up to an index, and advances state.
func replay(ctx context.Context, data *disk.Store, log *raftlog.Log, state *member.State,
	until uint64) error {
	if term, err := log.Term(state.Index); state.Index > log.Last() ||
		err == nil && term != state.Term {
		return nil //nolint:nilerr // a snapshot has overtaken the log
	}
	const pageBytes = 4 << 20
	r := member.Reader{State: *state}
	for next := state.Index + 1; next <= until; {
		entries, err := log.Entries(next, until+1, pageBytes)
		if err = errors.Join(err, context.Cause(ctx)); err != nil {
			return err
		}
		payloads, err := r.Payloads(entries)
		if err != nil {
			return err
		}
		if err := applyPayloads(data, payloads, r.State.Batch(*state)); err != nil {
			return err
		}
		*state, next = r.State, next+uint64(len(entries))
	}
	return nil
}

// Recovery describes the member from which a group is recovered.
type Recovery struct {
	// Term and Index are the end of its log. Of several members, the one with the highest Term, and
	// then the highest Index, has lost the least.
	Term, Index uint64
	Address     string   // "" if its log is lost
	Votes       bool     // it was a voter
	Members     []string // of the old group
	// Damage says why the member was marked as damaged, and LogDamage why its log could not be read
	// or applied to its end. They are "" otherwise.
	Damage, LogDamage string
	// CurrentAt is when it was last known to have all confirmed writes, or the zero time.
	CurrentAt time.Time
}

// Recover takes a stopped member out of its group. Its store gets its whole log, and founds a new
// group at its next start. What the old group has confirmed without this member is lost. With
// dryRun, Recover only describes the member.
func Recover(ctx context.Context, o Options, dryRun bool) (r Recovery, err error) {
	data, err := disk.Open(ctx, o.storeOptions())
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, data.Close()) }()
	if marked := o.markedDamage(); marked != nil {
		r.Damage = marked.Error()
	}
	state, err := member.ReadState(data)
	if err == nil && !dryRun {
		err = o.Copier.Export(ctx, io.Discard, data) // the new group could never copy damage
	}
	if message.KindOf(err) == message.Corrupt {
		return r, message.Errorf(message.Corrupt, "%w; recover from another member, or run hopwire"+
			" repair FILE first", err)
	}
	if err == nil && !dryRun {
		// The store now gets entries that may not be committed, so it must never return to its group.
		err = o.markDamaged("hopwire recover did not finish")
	}
	if err != nil {
		return r, err
	}
	logErr := o.withLog(ctx, func(log *raftlog.Log) error {
		_, r.Address = log.Identity()
		r.Index = log.Last()
		r.Term, _ = log.Term(r.Index)
		if dryRun || state.Group == nil {
			return nil
		}
		return replay(ctx, data, log, &state, log.Last())
	})
	if err := context.Cause(ctx); err != nil {
		return r, err
	}
	if message.KindOf(logErr) == message.IllegalState { // a newer version can read the log
		return r, o.errorf(logErr)
	}
	r.describe(state, logErr)
	r.CurrentAt = o.readCurrent(state)[r.Address]
	if dryRun {
		return r, nil
	}
	return r, o.leaveGroup(data)
}

func (r *Recovery) describe(state member.State, logErr error) {
	if logErr != nil {
		r.LogDamage = logErr.Error()
	}
	if logErr != nil || state.Index > r.Index {
		r.Term, r.Index = state.Term, state.Index
	}
	for i := 0; state.Group != nil && i < len(state.Group.Seats); i++ {
		s := state.Group.Seats[i]
		r.Members, r.Votes = append(r.Members, s.Address), r.Votes || s.Address == r.Address && s.Votes
	}
}

// leaveGroup deletes a member's state and identity, and then the mark that it is damaged.
func (o *Options) leaveGroup(data *disk.Store) error {
	raise, err := o.Copier.RaiseSequence(data, time.Now())
	if err == nil {
		b := member.State{}.Batch(member.State{})
		b.Ops = append(b.Ops, raise)
		err = data.ApplyCommitted([]*store.Batch{b}, true)
	}
	if err != nil {
		return err
	}
	return o.remove(logName, supersededName, damagedName)
}
