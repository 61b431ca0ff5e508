package control

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// searchDepth is how many levels below a directory InDirectory looks. Four levels reach
// data/GROUP/NAME/KahaDB from the working directory of a broker.
const searchDepth = 4

// InDirectory returns the running brokers whose store is in dir or up to four levels below it,
// sorted by name. It does not need the registry. A broker that does not answer is named after its
// directory.
func InDirectory(ctx context.Context, dir string) (out []*Client, err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	if _, err := os.ReadDir(dir); err != nil {
		return nil, err
	}
	for depth := range searchDepth + 1 {
		matches, err := fs.Glob(os.DirFS(dir), strings.Repeat("*/", depth)+socketName)
		if err != nil {
			return nil, err
		}
		for _, match := range matches {
			if c := identify(ctx, filepath.Join(dir, match)); c != nil && !containsSocket(out, c.path) {
				out = append(out, c)
			}
		}
	}
	sortByName(out)
	return out, ctx.Err()
}

// identify asks a socket for its broker's name and process. It returns nil if nothing listens.
func identify(ctx context.Context, socket string) *Client {
	info, err := os.Lstat(socket)
	if err != nil || info.Mode().Type() != socketType {
		return nil
	}
	if socket, err = filepath.EvalSymlinks(socket); err != nil {
		return nil
	}
	c := Dial(filepath.Dir(socket), socket)
	if gone(c.probe(ctx)) {
		return nil
	}
	if _, err := c.Ping(ctx); err != nil {
		return c
	}
	if status, err := c.Status(ctx); err == nil {
		c.Name, c.PID = status.Broker, status.PID
	}
	return c
}

// containsSocket reports whether a client in list uses socket. It detects a broker that was already
// reached through a symbolic link.
func containsSocket(list []*Client, socket string) bool {
	for _, c := range list {
		if c.path == socket {
			return true
		}
	}
	return false
}
