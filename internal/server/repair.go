package server

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"hopwire/internal/base/platform"
	"hopwire/internal/broker"
	"hopwire/internal/domain/message"
	"hopwire/internal/server/spokes"
	"hopwire/internal/store/disk/repair"
	"hopwire/internal/store/replicated"
)

// Repair replaces a damaged store by a new one with everything that is still readable.
func (s *Setup) Repair(ctx context.Context) (*repair.Report, error) {
	if database := s.Database(); database != "" {
		return nil, fmt.Errorf("%w: broker %s keeps its messages in %s, and only the embedded store can"+
			" be repaired; use the database's tools, or hopwire restore", ErrRefused, s.Name(), database)
	}
	dir := s.StoreDirectory()
	if dir == "" {
		return nil, fmt.Errorf("%w: broker %s is not persistent, so it has no store to"+
			" repair", ErrRefused, s.Name())
	}
	if whole, err := filepath.Abs(dir); err == nil {
		dir = whole
	}
	if owner := ForeignOwner(dir); owner != "" {
		return nil, fmt.Errorf("%w: store %s belongs to user %s, who could not open files created by"+
			" root; repair it as that user: sudo -u %s hopwire repair %s", ErrRefused, dir, owner, owner,
			s.File())
	}
	o := repair.Options{Dir: dir, Metas: append(broker.MetaNames(), metaBrokerID, spokes.MetaName)}
	member := replicated.IsMember(dir)
	if member { // it has voted for writes that it may no longer have
		o.BeforeSwap = func() error { return replicated.MarkDamaged(dir, "it has been repaired") }
	}
	r, err := repair.Run(ctx, o)
	switch {
	case message.KindOf(err) == message.NotFound:
		err = errNoStore(dir, "repair")
	case err == nil && member && r.Kept != "":
		r.Others = append(r.Others, "this member does not vote any more: start it, and it gets a new"+
			" copy from its group; if the others cannot elect a master, run hopwire recover "+s.File())
	}
	return r, err
}

// ForeignOwner returns the owner of dir if this process runs as root and another user owns dir, and
// otherwise "". That user could not open files that root creates there.
func ForeignOwner(dir string) string {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return ""
	}
	owner := platform.OwnerID(info)
	if owner <= 0 {
		return ""
	}
	id := strconv.Itoa(owner)
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return "#" + id
}
