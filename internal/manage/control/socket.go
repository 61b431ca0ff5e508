package control

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"hopwire/internal/message"
)

// socketName is the control socket's name in a data directory.
const socketName = "control.sock"

// maxSocketPath is the longest path that this system accepts for a Unix socket.
const maxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// socketPath returns the absolute path of a broker's socket: in its data directory, or in the
// registry if it has none.
func socketPath(name, dir, registry string) (string, error) {
	if dir != "" {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return "", err
		}
		return filepath.Abs(filepath.Join(dir, socketName))
	}
	path := filepath.Join(registry, entryName(name)+".sock")
	if len(path) > maxSocketPath {
		sum := sha256.Sum256([]byte(name))
		path = filepath.Join(registry, entryName(hex.EncodeToString(sum[:8]))+".sock")
	}
	return filepath.Abs(path)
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

// ownerOf returns the user id of a file's owner.
func ownerOf(info os.FileInfo) int {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(s.Uid)
	}
	return anyUser
}
