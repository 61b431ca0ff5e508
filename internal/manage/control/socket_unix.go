//go:build unix

package control

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"hopwire/internal/domain/message"
)

// socketType is the type of the file at a socket's path.
const socketType = os.ModeSocket

// serviceRegistry is the registry of the packaged service.
var serviceRegistry = "/run/hopwire"

// These complete error messages.
const (
	tempVariable = "TMPDIR"
	privateRule  = "a directory of this user with mode 0700"
	superuser    = "root"
)

// maxSocketPath is the longest path that this system accepts for a Unix socket.
const maxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// listenAt creates a socket that only this user and root can use. Closing the listener leaves the
// file in place.
func listenAt(socket string) (net.Listener, error) {
	path, release, err := shortPath(socket)
	if err != nil {
		return nil, err
	}
	defer release()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, message.Errorf(message.Unavailable,
			"cannot open the control socket %s: %w", socket, err)
	}
	// By the time this server closes, the directory's next broker may have created its own socket.
	l.SetUnlinkOnClose(false)
	if err := os.Chmod(socket, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func dialAt(ctx context.Context, socket string) (net.Conn, error) {
	path, release, err := shortPath(socket)
	if err != nil {
		return nil, err
	}
	defer release()
	var d net.Dialer
	return d.DialContext(ctx, "unix", path)
}

// shortPath returns a path to the socket that is short enough to bind or connect to. If the real
// path is too long, the result leads through a temporary symbolic link, which release removes.
func shortPath(socket string) (path string, release func(), err error) {
	if len(socket) <= maxSocketPath {
		return socket, func() {}, nil
	}
	dir, err := os.MkdirTemp("", "hw")
	if err != nil {
		// Not wrapped: a missing temporary directory must not look like a missing socket.
		return "", nil, message.Errorf(message.Unavailable, "cannot reach the control socket %s: %s;"+
			" set TMPDIR to a writable directory", socket, err.Error())
	}
	link := filepath.Join(dir, "d")
	release = func() { os.Remove(link); os.Remove(dir) }
	path = filepath.Join(link, filepath.Base(socket))
	if len(path) > maxSocketPath {
		err = message.Errorf(message.Unavailable, "cannot open the control socket %s: its path has %d"+
			" bytes and the system allows %d; set TMPDIR to a shorter path", socket, len(socket),
			maxSocketPath)
	} else {
		err = os.Symlink(filepath.Dir(socket), link)
	}
	if err != nil {
		release()
		return "", nil, err
	}
	return path, release, nil
}

// operator names the user and the process at the other end of a connection, or returns "".
func operator(c net.Conn) string {
	uid, pid, known := peer(c)
	if !known {
		return ""
	}
	name := strconv.Itoa(uid)
	if x, err := user.LookupId(name); err == nil {
		name = x.Username
	}
	return fmt.Sprintf("user %s, pid %d", name, pid)
}
