package platform

import (
	"errors"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/windows"
)

// The errors of sockets, for errors.Is.
const (
	AddressInUse        = windows.WSAEADDRINUSE
	AddressNotAvailable = windows.WSAEADDRNOTAVAIL
	ConnectionAborted   = windows.WSAECONNABORTED
	ConnectionRefused   = windows.WSAECONNREFUSED
	ConnectionReset     = windows.WSAECONNRESET
	BrokenPipe          = windows.WSAECONNABORTED // a write to a connection that the peer has closed
	TooManySockets      = windows.WSAEMFILE
)

// IsNoSpace reports whether a write failed because the disk or the user's quota is full.
func IsNoSpace(err error) bool {
	return isOneOf(err, windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL,
		windows.ERROR_DISK_QUOTA_EXCEEDED, syscall.ENOSPC, syscall.EDQUOT)
}

// IsUnreadable reports whether a read failed because the disk cannot deliver the data.
func IsUnreadable(err error) bool {
	return isOneOf(err, windows.ERROR_CRC, windows.ERROR_SECTOR_NOT_FOUND, windows.ERROR_READ_FAULT,
		windows.ERROR_IO_DEVICE, windows.ERROR_DATA_CHECKSUM_ERROR, syscall.EIO)
}

// IsInUse reports whether an operation failed because another program has the file open, or a file
// in the directory. A rename reports that as a lack of permissions.
func IsInUse(err error) bool {
	if _, renames := errors.AsType[*os.LinkError](err); renames &&
		isOneOf(err, windows.ERROR_ACCESS_DENIED) {
		return true
	}
	return isOneOf(err, windows.ERROR_SHARING_VIOLATION, windows.ERROR_LOCK_VIOLATION, syscall.EBUSY)
}

func isOneOf(err error, numbers ...syscall.Errno) bool {
	number, ok := errors.AsType[syscall.Errno](err)
	return ok && slices.Contains(numbers, number)
}
