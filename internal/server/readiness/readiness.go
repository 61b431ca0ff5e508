// Package readiness finds out what a member of a replicated store would serve with, if it took over
// now, and which peers of its bridges it would reach. The member reports that to the
// others.
//
// Users, permissions and policies are reported as digests. Each is an HMAC with the members'
// securityToken, so a password cannot be tested against it without that token, whose holder may do
// anything to the group anyway. Without a token, passwords are left out. No command, route or log
// shows a digest.
package readiness

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/config"
	"hopwire/internal/java/properties"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store/replicated/member"
)

// period is how often the sources are asked.
const period = time.Second

// The names of the digests, which operators see. A digest that is computed in another way needs
// another name, or members of two versions would seem to differ.
const (
	users     = "users"
	httpUsers = "HTTP users"
	perms     = "rights" // members compare digests by name, so this one keeps its released name
	policies  = "policies"
)

// Sources are what a Watcher reads. The functions may read files.
type Sources struct {
	Token string // the securityToken, or ""
	// Config returns the settings that the broker has or would have as master, and whether its file
	// can be loaded as it is now.
	Config func() (b *config.Broker, isValid bool)
	// CertificateEnd returns the zero time if the broker has no certificate.
	CertificateEnd func() time.Time
	// HasClosedPort returns the value of member.Readiness.ClosedPort. It may be nil.
	HasClosedPort func() bool
	// Routes returns the routes to the peers of bridges that are to be tested. It may be nil.
	Routes func(context.Context) []Route
	// Deployment returns the value of member.Readiness.Deployment. It may be nil.
	Deployment func() string
	// Lapses returns the values of member.Readiness.Crashes and Pauses. It may be nil.
	Lapses func() (crashes, pauses int)
	// Machine returns the value of member.Readiness.Machine. It may be nil.
	Machine func() member.Machine
	Web     *config.Web // nil without an HTTP port
}

// Watcher keeps the readiness of one member up to date.
type Watcher struct {
	sources    Sources
	group      *rungroup.Group
	current    atomic.Pointer[member.Readiness]
	publishing sync.Mutex // held while current is replaced
	view       atomic.Pointer[member.Status]

	digested      *config.Broker // of which ofConfig is
	ofConfig      map[string]string
	clients, http loginFiles
}

// Watch reads the sources now, and then in the background until Close.
func Watch(s Sources) *Watcher {
	w := &Watcher{sources: s, group: rungroup.New(context.Background())}
	w.current.Store(&member.Readiness{})
	w.update(w.group.Context())
	w.group.Go("readiness of a member", func(ctx context.Context) error {
		rungroup.Every(ctx, period, func() { w.update(ctx) })
		return nil
	})
	if s.Routes != nil {
		w.group.Go("routes of a member", w.watchRoutes)
	}
	return w
}

// Follow takes the member's view of its group. It never blocks.
func (w *Watcher) Follow(view *member.Status) { w.view.Store(view) }

// watchRoutes has a goroutine of its own, because it waits for the network.
func (w *Watcher) watchRoutes(ctx context.Context) error {
	tested := routes{connect: connect}
	rungroup.Every(ctx, period, func() {
		unreached, reached := tested.update(ctx, time.Now(), w.sources.Routes(ctx), w.mastersUnreached())
		if ctx.Err() != nil {
			return // the attempts were cancelled
		}
		w.publishing.Lock()
		defer w.publishing.Unlock()
		r := *w.Current()
		r.Unreached = unreached
		r.Reached = reached
		w.current.Store(&r)
	})
	return nil
}

// mastersUnreached returns the Unreached of the master, if that is another member.
func (w *Watcher) mastersUnreached() []string {
	view := w.view.Load()
	if view == nil || view.Master == view.Address {
		return nil
	}
	for i := range view.Members {
		if x := &view.Members[i]; x.Address == view.Master && x.Readiness != nil {
			return x.Readiness.Unreached
		}
	}
	return nil
}

// Current returns the last result. Any goroutine may call it.
func (w *Watcher) Current() *member.Readiness { return w.current.Load() }

// Close ends the watching. w may be nil.
func (w *Watcher) Close() {
	if w != nil {
		w.group.Stop()
		_ = w.group.Wait() // the goroutine returns no error
	}
}

func (w *Watcher) update(ctx context.Context) {
	b, isValid := w.sources.Config()
	if b != w.digested {
		w.digested = b
		w.ofConfig = map[string]string{users: w.digest(w.describeUsers(b.Auth)),
			perms: w.digest(describePermissions(b.Authorization)), policies: w.digest(b.DescribePolicies())}
	}
	r := &member.Readiness{InvalidFile: !isValid, Digests: maps.Clone(w.ofConfig)}
	r.ClosedPort = w.sources.HasClosedPort != nil && w.sources.HasClosedPort()
	if w.sources.Lapses != nil {
		r.Crashes, r.Pauses = w.sources.Lapses()
	}
	if w.sources.Deployment != nil {
		r.Deployment = w.sources.Deployment()
	}
	if w.sources.Machine != nil {
		r.Machine = w.sources.Machine()
	}
	if b.JAAS != nil {
		r.Digests[users] = w.digestFiles(&w.clients,
			func() []string { return userFiles(ctx, b.JAAS) })
	}
	if web := w.sources.Web; web != nil && web.HasLogin() {
		r.Digests[httpUsers] = w.digestFiles(&w.http, func() []string {
			if web.JAAS != nil {
				return userFiles(ctx, web.JAAS)
			}
			return []string{web.Users}
		})
	}
	if end := w.sources.CertificateEnd(); !end.IsZero() {
		r.CertificateEnd = end.UnixMilli()
		r.Expired = time.Now().After(end)
	}
	w.publishing.Lock()
	defer w.publishing.Unlock()
	r.Unreached = w.Current().Unreached
	r.Reached = w.Current().Reached
	w.current.Store(r)
}

// digest ignores the order of the lines.
func (w *Watcher) digest(lines []string) string {
	mac := hmac.New(sha256.New, []byte(w.sources.Token))
	mac.Write([]byte("settings\n")) // no proof of the members' handshake begins like this
	mac.Write([]byte(strings.Join(slices.Sorted(slices.Values(lines)), "\n")))
	return base64.RawStdEncoding.EncodeToString(mac.Sum(nil)[:9])
}

// secret returns a text that may be a password, if the digest has a key.
func (w *Watcher) secret(text string) string {
	if w.sources.Token == "" {
		return ""
	}
	return text
}

func (w *Watcher) describeUsers(a *config.SimpleAuth) (lines []string) {
	if a == nil {
		return nil
	}
	for _, u := range a.Users {
		lines = append(lines, fmt.Sprintf("%q %q %q", u.Name, w.secret(u.Password), sorted(u.Groups)))
	}
	return append(lines, fmt.Sprintf("%t %q %q", a.Anonymous, a.AnonymousUser, a.AnonymousGroup))
}

func describePermissions(a *config.Authorization) []string {
	if a == nil {
		return nil
	}
	describe := func(subject string, r *config.Permissions) string {
		if r == nil {
			return subject
		}
		return fmt.Sprintf("%q %q %q %q", subject, sorted(r.Read), sorted(r.Write), sorted(r.Admin))
	}
	// Each site may ask its own replica of a directory, so the address of that is left out.
	lines := []string{fmt.Sprint(a.LDAP != nil), describe("default", a.Default),
		describe("temp", a.Temp)}
	for i := range a.Entries {
		lines = append(lines, describe(a.Entries[i].Destination.String(), &a.Entries[i].Permissions))
	}
	return lines
}

func sorted(list []string) []string { return slices.Sorted(slices.Values(list)) }

func userFiles(ctx context.Context, j *config.JAAS) []string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return settings.JAAS(ctx, j).UserFiles()
}

// loginFiles is the digest of the properties files that have users and their groups.
type loginFiles struct {
	paths  []string
	stamp  string // the sizes and times that the files had
	digest string
}

// digestFiles reads the files only if one has changed. list returns their paths.
func (w *Watcher) digestFiles(f *loginFiles, list func() []string) string {
	if len(f.paths) > 0 && f.stamp == stampOf(f.paths) {
		return f.digest
	}
	f.paths = list()
	f.stamp = stampOf(f.paths)
	var lines []string
	for _, path := range f.paths {
		text, _ := config.ReadRegularFile(path) // a file that cannot be read lets nobody in
		for name, value := range properties.Decode(string(text)) {
			lines = append(lines, fmt.Sprintf("%q %q", name, w.secret(value)))
		}
	}
	f.digest = w.digest(lines)
	return f.digest
}

func stampOf(paths []string) string {
	var stamp strings.Builder
	for _, path := range paths {
		f, err := os.Stat(path)
		if err != nil {
			stamp.WriteString("missing\n")
			continue
		}
		fmt.Fprintln(&stamp, f.Size(), f.Mode(), f.ModTime().UnixNano())
	}
	return stamp.String()
}
