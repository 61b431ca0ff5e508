package control

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/platform"
	"hopwire/internal/domain/message"
)

// RegistryVariable names the environment variable that moves the registry. The systemd unit sets it
// to serviceRegistry.
const RegistryVariable = "HOPWIRE_RUNTIME_DIR"

// RegistryDir returns the user's registry of running brokers. It has one file for each, named
// NAME.PID, that holds the path of its socket.
func RegistryDir() string {
	name := "hopwire-run" // Windows has no user ids, and a temporary directory for each user
	if uid := os.Getuid(); uid != anyUser {
		name = "hopwire-" + strconv.Itoa(uid)
	}
	return cmp.Or(os.Getenv(RegistryVariable), filepath.Join(os.TempDir(), name))
}

// ensureRegistry creates the user's registry if needed, and checks that it is private.
func ensureRegistry() (string, error) {
	dir := RegistryDir()
	if err := platform.MakePrivateDir(dir); err != nil {
		why := err
		if at, ok := errors.AsType[*os.PathError](err); ok {
			why = at.Err
		}
		return "", message.Errorf(message.Unavailable, "cannot create %s, the registry of running"+
			" brokers: %w; set %s to a writable directory", dir, why, LocationVariable())
	}
	return dir, checkPrivate(dir)
}

// PrivateDir creates a directory in the registry, for files that only this user may read.
func PrivateDir(name string) (string, error) {
	dir, err := ensureRegistry()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, name)
	return dir, os.MkdirAll(dir, 0o700)
}

// LocationVariable names the environment variable that decides where the registry is.
func LocationVariable() string {
	if os.Getenv(RegistryVariable) != "" {
		return RegistryVariable
	}
	return tempVariable
}

func checkPrivate(dir string) error {
	if owner, private := privateTo(dir); !private || owner != os.Getuid() {
		return message.Errorf(message.Denied, "%s must be %s; correct that, or set %s to another"+
			" directory", dir, privateRule, LocationVariable())
	}
	return nil
}

// privateTo returns the owner of dir, and whether it is a directory that only the owner can use.
func privateTo(dir string) (owner int, private bool) {
	info, err := os.Lstat(dir) // a link may lead to any directory
	if err != nil {
		return anyUser, false
	}
	return platform.OwnerID(info), platform.IsPrivateDir(dir)
}

// accessible returns the owner of a registry, and whether this user is its owner or root.
func accessible(dir string) (owner int, ok bool) {
	owner, private := privateTo(dir)
	return owner, private && (owner == os.Getuid() || os.Getuid() == 0)
}

// seesService reports whether commands include the packaged service. Setting either variable gives
// a script a separate set of brokers, so that its "stop --all" leaves the service alone.
func seesService() bool { return os.Getenv("TMPDIR") == "" && os.Getenv(RegistryVariable) == "" }

func entryName(name string) string {
	return url.PathEscape(name) + "." + strconv.Itoa(os.Getpid())
}

type registryKey struct{}

// WithRegistry limits Running and Others to the registry in dir, whatever the environment says.
// Commands that run side by side in one process, as in tests, can then have separate brokers.
func WithRegistry(ctx context.Context, dir string) context.Context {
	return context.WithValue(ctx, registryKey{}, dir)
}

// Running returns this user's brokers, sorted by name, including those that hang. Root and the
// service user also get the packaged service. The entries and sockets that killed brokers have
// left in this user's registry are removed.
func Running(ctx context.Context) ([]*Client, error) {
	if dir, limited := ctx.Value(registryKey{}).(string); limited {
		found, err := registered(ctx, dir)
		sortByName(found)
		return found, err
	}
	registries := []string{RegistryDir()}
	if _, ok := accessible(registries[0]); !ok || os.Getenv(RegistryVariable) == "" {
		if _, err := ensureRegistry(); err != nil {
			return nil, err
		}
	}
	if _, ok := accessible(serviceRegistry); ok && seesService() {
		registries = append(registries, serviceRegistry)
	}
	var out []*Client
	for _, dir := range registries {
		found, err := registered(ctx, dir)
		if err != nil {
			return nil, err
		}
		out = append(out, found...)
	}
	sortByName(out)
	return out, nil
}

func sortByName(list []*Client) {
	slices.SortStableFunc(list, func(a, b *Client) int { return cmp.Compare(a.Name, b.Name) })
}

// registered returns the brokers of one registry. Another user's registry is only read.
func registered(ctx context.Context, dir string) (out []*Client, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	owner, _ := privateTo(dir)
	own := owner == os.Getuid()
	// A broker that was killed and restarted has two entries for one socket. Sort the newest first.
	slices.SortFunc(entries, func(a, b os.DirEntry) int { return written(b).Compare(written(a)) })
	seen := map[string]bool{}
	for _, e := range entries {
		c := readEntry(dir, e)
		if c == nil {
			continue
		}
		if !own {
			c.owner = owner
		}
		stale := seen[c.path] || gone(c.probe(ctx))
		seen[c.path] = true
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case !stale: // Ping reports a broker that does not accept the connection
			out = append(out, c)
		case own:
			os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	if own {
		sweep(ctx, dir, entries)
	}
	return out, nil
}

// readEntry returns the client for a registry entry, or nil if the file is not one.
func readEntry(dir string, e os.DirEntry) *Client {
	pid, ok := pidOf(e)
	if !ok {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(dir, e.Name()))
	socket := string(text)
	if err != nil || !filepath.IsAbs(socket) || filepath.Ext(socket) != ".sock" {
		return nil
	}
	name, _ := url.PathUnescape(strings.TrimSuffix(e.Name(), filepath.Ext(e.Name())))
	c := Dial(name, socket)
	c.PID = pid
	return c
}

// sweep removes the sockets (NAME.PID.sock) that killed brokers left in this user's registry. A
// socket is stale only if nothing listens on it and its process is gone. Neither suffices alone: a
// process in another PID namespace is invisible but listens, and a starting broker creates its
// socket just before it listens.
func sweep(ctx context.Context, dir string, entries []os.DirEntry) {
	for _, e := range entries {
		name, is := strings.CutSuffix(e.Name(), ".sock")
		pid, err := strconv.Atoi(strings.TrimPrefix(filepath.Ext(name), "."))
		if !is || err != nil || pid <= 0 || e.Type() != socketType || !platform.ProcessGone(pid) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if gone(Dial("", path).probe(ctx)) {
			os.Remove(path)
		}
	}
}

// pidOf returns the process id of a registry entry, and whether the file is an entry.
func pidOf(e os.DirEntry) (pid int, ours bool) {
	pid, err := strconv.Atoi(strings.TrimPrefix(filepath.Ext(e.Name()), "."))
	return pid, err == nil && pid > 0 && e.Type().IsRegular()
}

func written(e os.DirEntry) time.Time {
	info, err := e.Info()
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}
