package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/persistence"
	"hopwire/internal/persistence/backup"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/replicated"
)

// Backup implements operate.Operations. It does not use the loop.
func (mg *management) Backup(ctx context.Context, w io.Writer) error {
	if err := manage.MayChange(ctx); err != nil { // it has every message, and holds on to space
		return err
	}
	if mg.b.config.Persistence.Memory {
		return message.Errorf(message.IllegalState, "broker %s is not persistent, so it has no store to"+
			" back up", mg.b.config.Name)
	}
	mg.b.log.Info("backup started", "by", manage.Operator(ctx))
	began := time.Now()
	err := backup.Write(ctx, w, mg.b.store, backup.Info{Broker: mg.b.config.Name, Version: Version,
		Time: began})
	if err != nil {
		mg.b.log.Warn("backup not finished", "error", err)
		return err
	}
	mg.b.log.Info("backup finished", "took", time.Since(began).Round(time.Millisecond))
	return nil
}

// Backup writes a backup of the store of a broker that is not running.
func (s *Setup) Backup(ctx context.Context, w io.Writer) error {
	c := s.config.Broker()
	if c.Persistence.OnDisk() && !disk.Exists(s.StoreDirectory()) {
		return errNoStore(s.StoreDirectory(), "backup")
	}
	if replicated.IsMember(s.StoreDirectory()) && s.Replicated() {
		s.options.Log.Warn("a stopped member lacks what its group has confirmed without it; for that," +
			" back up the running master")
	}
	return s.withStore(ctx, func(ctx context.Context, st store.Store) error {
		if err := s.checkRestored(st); err != nil {
			return err
		}
		return backup.Write(ctx, w, st, backup.Info{Broker: c.Name, Version: Version, Time: time.Now()})
	})
}

// errNoStore is the error of a command that finds no store in the configured directory.
func errNoStore(dir, command string) error {
	return message.Errorf(message.NotFound, "store %s: not found; run hopwire %s in the broker's"+
		" working directory, with the same ACTIVEMQ_DATA, ACTIVEMQ_BASE and -D options as hopwire start",
		dir, command)
}

// Restore reads a backup into the store of a broker that is not running. The store must be empty.
func (s *Setup) Restore(ctx context.Context, r io.Reader) (done *backup.Summary, err error) {
	if err := s.AcceptsBackup(&backup.Summary{}); err != nil {
		return nil, err
	}
	if replicated.IsMember(s.StoreDirectory()) {
		return nil, message.Errorf(message.IllegalState, "%s: it belongs to a member of a group, and a"+
			" restore overwrites nothing; stop all members, and give each an empty directory", s.StoreName())
	}
	err = s.withStore(ctx, func(ctx context.Context, st store.Store) (err error) {
		done, err = backup.Restore(ctx, r, st, backup.RestoreOptions{Now: time.Now(),
			Accept: s.AcceptsBackup})
		switch {
		case errors.Is(err, backup.ErrNotEmpty):
			return fmt.Errorf("%s: %w; a restore overwrites nothing, so configure an empty directory,"+
				" database or tablePrefix", s.StoreName(), err)
		case err != nil:
			return fmt.Errorf("%w; no broker starts on %s until a restore finishes", err, s.StoreName())
		}
		return nil
	})
	return done, err
}

// AcceptsBackup returns an ErrRefused if the broker would not start with the messages of a backup,
// or would start without others because of it.
func (s *Setup) AcceptsBackup(b *backup.Summary) error {
	switch c := s.config.Broker(); {
	case c.DeleteAllMessagesOnStartup:
		return fmt.Errorf("%w: %s: deleteAllMessagesOnStartup would delete the restored messages;"+
			" remove it", ErrRefused, c.Pos)
	case isLearner(c): // the voters would found an empty group
		return fmt.Errorf("%w: %s: a learner cannot found a group; restore into one of members",
			ErrRefused, c.Persistence.Replication.Pos)
	case configcheck.ImportPending(c):
		return fmt.Errorf("%w: %s has ActiveMQ's messages, which would never be imported after a"+
			" restore; move its KahaDB files away, or configure another directory", ErrRefused,
			s.StoreName())
	case c.ID != "" && b.BrokerID != "" && message.BrokerID(c.ID) != b.BrokerID:
		return fmt.Errorf("%w: %s: brokerId is %s, but the backup belongs to %s: under another id its"+
			" messages could be delivered twice; correct or remove brokerId", ErrRefused, c.Pos, c.ID,
			b.BrokerID)
	}
	return nil
}

// StoreName names the broker's store in messages.
func (s *Setup) StoreName() string {
	if s.config.Broker().Persistence.OnDisk() {
		return "store " + s.StoreDirectory()
	}
	return "the database of broker " + s.Name()
}

// checkRestored refuses a store that has only a part of a backup.
func (s *Setup) checkRestored(st store.Store) error {
	if err := backup.CheckComplete(st); err != nil {
		return fmt.Errorf("%s: %w", s.StoreName(), err)
	}
	return nil
}

// withStore opens the store for a command, without waiting for it and without importing into it.
// The context of use ends if the store fails.
func (s *Setup) withStore(ctx context.Context, use func(context.Context, store.Store) error) error {
	c := s.config.Broker()
	if c.Persistence.Memory {
		return fmt.Errorf("%w: broker %s is not persistent, so it has no store", ErrRefused, c.Name)
	}
	if err := s.checkOwner(); err != nil {
		return err
	}
	open, err := persistence.OpenerOf(c.Persistence.Adapter())
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	st, err := open(ctx, s.offlineParams(fail))
	if err != nil {
		return err
	}
	// A write may wait for space or for a database, until the store is closed.
	closed := sync.OnceValue(st.Close)
	defer context.AfterFunc(ctx, func() { _ = closed() })()
	if err := use(ctx, st); err != nil {
		_ = closed() // err says what went wrong first
		return err
	}
	return closed()
}

// checkOwner keeps root from creating files in another user's store.
func (s *Setup) checkOwner() error {
	if owner := ForeignOwner(nearestExisting(s.StoreDirectory())); owner != "" {
		return fmt.Errorf("%w: %s belongs to user %s, who could not open files created by root; run the"+
			" command as that user, with sudo -u %s", ErrRefused, s.StoreName(), owner, owner)
	}
	return nil
}

func (s *Setup) offlineParams(fail func(error)) persistence.Params {
	c := s.config.Broker()
	return persistence.Params{Config: &c.Persistence, Dir: s.StoreDirectory(),
		LimitBytes: settings.StoreLimit(c, disk.Capacity),
		NoWait:     true, Offline: true, Log: s.options.Log,
		OnWait: func(string) {}, OnFull: func(line string) { s.options.Log.Warn(line) }, OnFatal: fail}
}

// nearestExisting returns dir, or else the directory in which it would be created.
func nearestExisting(dir string) string {
	for dir != "" && dir != filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir
}
