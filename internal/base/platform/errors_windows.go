package platform

import (
	"errors"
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

func isOneOf(err error, numbers ...syscall.Errno) bool {
	number, ok := errors.AsType[syscall.Errno](err)
	return ok && slices.Contains(numbers, number)
}
