package service

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// identity is the user and the groups of a process.
type identity struct {
	uid, gid int
	groups   []int
}

// Enter gives this process the service's working directory, and those of its variables that are not
// set. Root also becomes the service's user, so that the service can open the files that it writes.
// leave returns to the earlier user and directory.
func (s *Service) Enter() (leave func() error, err error) {
	for name, value := range s.Variables {
		// systemd deletes the runtime directory when the service stops.
		if os.Getenv(name) == "" && name != "HOPWIRE_RUNTIME_DIR" {
			_ = os.Setenv(name, value) // systemd skips an invalid name too
		}
	}
	earlier, _ := os.Getwd() // it may have been deleted
	goBack := func() error { return os.Chdir(cmp.Or(earlier, "/")) }
	if os.Geteuid() != 0 || s.User == "" {
		// After sudo -u, the earlier directory may be closed to this user, who then has no use for it.
		return func() error { _ = goBack(); return nil }, os.Chdir(s.Directory)
	}
	root := identity{gid: os.Getegid()}
	root.groups, err = os.Getgroups()
	if err != nil {
		return nil, err
	}
	owner, err := s.identity()
	if err == nil {
		err = s.makeStateDirectory(owner)
	}
	if err == nil {
		err = owner.assume()
	}
	if err != nil {
		return nil, err
	}
	return func() error { return errors.Join(root.assume(), goBack()) }, os.Chdir(s.Directory)
}

// makeStateDirectory does what systemd does at the service's first start.
func (s *Service) makeStateDirectory(owner identity) error {
	err := os.Mkdir(s.stateDirectory, 0o750)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return os.Chown(s.stateDirectory, owner.uid, owner.gid)
}

// assume changes the identity of all threads. Root stays the saved user, which allows the way back.
func (id identity) assume() error {
	return errors.Join(syscall.Seteuid(0), syscall.Setgroups(id.groups),
		syscall.Setresgid(id.gid, id.gid, -1), syscall.Setresuid(id.uid, id.uid, 0))
}

func (s *Service) identity() (id identity, err error) {
	account, err := user.LookupId(s.User)
	if err != nil {
		account, err = user.Lookup(s.User)
	}
	if err != nil {
		return id, err
	}
	memberships, err := account.GroupIds()
	if err != nil {
		return id, err
	}
	names := append([]string{cmp.Or(s.Group, account.Gid)}, memberships...)
	for _, name := range append(names, s.ExtraGroups...) {
		gid, err := groupID(name)
		if err != nil {
			return id, err
		}
		id.groups = append(id.groups, gid)
	}
	id.gid = id.groups[0]
	id.uid, err = strconv.Atoi(account.Uid)
	return id, err
}

func groupID(nameOrID string) (int, error) {
	gid, err := strconv.Atoi(nameOrID)
	if err == nil {
		return gid, nil
	}
	group, err := user.LookupGroup(nameOrID)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(group.Gid)
}
