package platform

import (
	"errors"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/windows"
)

// PrivateAccess returns a security descriptor, as SDDL, that gives access only to this user, the
// administrators and the system. It inherits nothing, and the files in a directory inherit it.
func PrivateAccess() (string, error) {
	self, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return "", err
	}
	// The owner is named, because the default one may be a group.
	user := self.User.Sid.String()
	return "O:" + user + "D:P(A;OICI;GA;;;SY)(A;OICI;GA;;;BA)(A;OICI;GA;;;" + user + ")", nil
}

// createPrivately calls create with a path and the attributes of PrivateAccess.
func createPrivately(path string, create func(*uint16, *windows.SecurityAttributes) error) error {
	text, err := PrivateAccess()
	if err != nil {
		return err
	}
	var access windows.SecurityAttributes
	access.Length = uint32(unsafe.Sizeof(access))
	if access.SecurityDescriptor, err = windows.SecurityDescriptorFromString(text); err != nil {
		return err
	}
	name, err := windows.UTF16PtrFromString(path)
	if err == nil {
		err = create(name, &access)
	}
	if err != nil {
		return &os.PathError{Op: "create", Path: path, Err: err}
	}
	return nil
}

// CreatePrivate creates a new file that only this user and the administrators can open.
func CreatePrivate(path string) (f *os.File, err error) {
	err = createPrivately(path, func(name *uint16, access *windows.SecurityAttributes) error {
		h, err := windows.CreateFile(name, windows.GENERIC_WRITE, windows.FILE_SHARE_READ, access,
			windows.CREATE_NEW, windows.FILE_ATTRIBUTE_NORMAL, 0)
		if err == nil {
			f = os.NewFile(uintptr(h), path)
		}
		return err
	})
	return f, err
}

// MakePrivateDir creates a directory that only this user and the administrators can use, with its
// parents. It leaves an existing directory as it is.
func MakePrivateDir(dir string) error {
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(dir)), 0o700); err != nil {
		return err
	}
	if err := createPrivately(dir, windows.CreateDirectory); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil
}

// IsPrivateDir reports whether dir is a directory, and not a link to one, that only this user and
// the administrators own and can use.
func IsPrivateDir(dir string) bool {
	if info, err := os.Lstat(dir); err != nil || info.Mode().Type() != os.ModeDir {
		return false
	}
	security, err := windows.GetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT,
		windows.OWNER_SECURITY_INFORMATION|windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return false
	}
	if owner, _, err := security.Owner(); err != nil || !IsTrusted(owner) {
		return false
	}
	list, _, err := security.DACL()
	if err != nil || list == nil { // without a list, everybody has access
		return false
	}
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		switch {
		case windows.GetAce(list, i, &entry) != nil:
			return false
		case entry.Header.AceType == windows.ACCESS_DENIED_ACE_TYPE:
		case entry.Header.AceType != windows.ACCESS_ALLOWED_ACE_TYPE,
			!IsTrusted((*windows.SID)(unsafe.Pointer(&entry.SidStart))):
			return false
		}
	}
	return true
}

// IsTrusted reports whether an account is this user, the administrators or the system.
func IsTrusted(account *windows.SID) bool {
	self, err := windows.GetCurrentProcessToken().GetTokenUser()
	return err == nil && account != nil && (account.Equals(self.User.Sid) ||
		account.IsWellKnown(windows.WinBuiltinAdministratorsSid) ||
		account.IsWellKnown(windows.WinLocalSystemSid))
}

// OwnerID returns -1, like os.Getuid: Windows has no numeric user ids.
func OwnerID(os.FileInfo) int { return -1 }

// Replace renames a file, replacing any at the new path, and makes the change durable. Windows
// cannot sync a directory, so the rename itself is written through.
func Replace(from, to string) error {
	return AwaitFile(func() error { return moveFile(from, to) })
}

func moveFile(from, to string) error {
	source, fromErr := windows.UTF16PtrFromString(from)
	target, toErr := windows.UTF16PtrFromString(to)
	err := errors.Join(fromErr, toErr)
	if err == nil {
		err = windows.MoveFileEx(source, target,
			windows.MOVEFILE_REPLACE_EXISTING|windows.MOVEFILE_WRITE_THROUGH)
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return nil
}

// CanCreateIn returns an error unless this user may create files in a directory. It writes nothing.
func CanCreateIn(dir string) error {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return err
	}
	const addFile = windows.FILE_WRITE_DATA // on a directory, this permission is FILE_ADD_FILE
	h, err := windows.CreateFile(name, addFile,
		windows.FILE_SHARE_READ|windows.FILE_SHARE_WRITE|windows.FILE_SHARE_DELETE, nil,
		windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err != nil {
		return err
	}
	return windows.CloseHandle(h)
}

// ProcessGone reports whether it is certain that no process has this id.
func ProcessGone(pid int) bool {
	h, err := windows.OpenProcess(windows.SYNCHRONIZE, false, uint32(pid))
	if err != nil {
		return errors.Is(err, windows.ERROR_INVALID_PARAMETER)
	}
	// The id of a process that has ended stays valid while anybody has a handle to it.
	state, err := windows.WaitForSingleObject(h, 0)
	_ = windows.CloseHandle(h) // the handle is valid
	return err == nil && state == windows.WAIT_OBJECT_0
}
