package control

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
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
	for _, place := range searchPlaces(os.DirFS(dir), ".", searchDepth) {
		c := identify(ctx, filepath.Join(dir, place, socketName))
		if c != nil && !containsSocket(out, c.path) {
			out = append(out, c)
		}
	}
	sortByName(out)
	return out, ctx.Err()
}

// storeParts are the subdirectories of a store, without a suffix such as ".new".
var storeParts = []string{"db", "hopwire-db", "raft", "incoming", "set-aside"}

// searchPlaces returns the directories that have a socket, in dir and up to depth levels below. It
// opens no file and no part of a store, because on Windows that keeps a broker from renaming them.
func searchPlaces(root fs.FS, dir string, depth int) (places []string) {
	entries, _ := fs.ReadDir(root, dir) // it may be another user's
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
	}
	if has(socketName) {
		places = append(places, dir)
	}
	if depth == 0 {
		return places
	}
	isStore := has("lock")
	for _, e := range entries {
		stem, _, _ := strings.Cut(e.Name(), ".")
		if isStore && slices.Contains(storeParts, stem) {
			continue
		}
		// Windows reports a junction as irregular.
		if e.Type()&(fs.ModeDir|fs.ModeSymlink|fs.ModeIrregular) != 0 {
			places = append(places, searchPlaces(root, path.Join(dir, e.Name()), depth-1)...)
		}
	}
	return places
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
	return slices.ContainsFunc(list, func(c *Client) bool { return c.path == socket })
}
