package jaas

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/charset"
	"hopwire/internal/broker/access"
	"hopwire/internal/java/jasypt"
	"hopwire/internal/java/properties"
)

// polledFile is a file[T] of any T, as Poll and Check use it.
type polledFile interface {
	name() string
	// poll reloads the file if necessary, and reports whether it is as at the previous call.
	poll() (settled bool)
	// takeChange reports whether the content has changed since the previous call.
	takeChange() bool
	problems() []*Problem
}

// warnFunc reports a suspect entry of a file.
type warnFunc func(text, consequence, fix string)

// format says how to read one kind of properties file.
type format[T any] struct {
	read  func(data []byte) properties.File
	parse func(values map[string]string, warn warnFunc) T
}

// The kinds of files. Where a value is a list, each of its items may have its own encoding.
var (
	passwordsFormat  = format[passwords]{properties.Read, parsePasswords}
	subjectsFormat   = format[subjects]{properties.Read, parseSubjects}
	groupsFormat     = format[memberships]{properties.ReadLists, parseGroups}
	karafUsersFormat = format[map[string]karafUser]{properties.ReadLists, parseKarafUsers}
)

// file is a properties file, parsed into a T.
type file[T any] struct {
	path   string
	reload bool
	read   func(path string) ([]byte, error)
	cipher *jasypt.Cipher // nil unless values are decrypted
	format format[T]

	mu     sync.Mutex                 // serializes reading
	latest atomic.Pointer[version[T]] // nil before the first read
	stat   os.FileInfo                // at the last read, or nil if that does not prove anything
	data   []byte                     // of latest; only with reload

	polled, taken *version[T] // at the last call of poll and of takeChange
}

// version is the result of reading a file.
type version[T any] struct {
	content  T
	failure  *Problem
	warnings []*Problem
}

const (
	maxWarnings = 20 // for each file
	// timestampResolution is that of the coarsest file systems. A file that is younger may change
	// again and keep its modification time.
	timestampResolution = 2 * time.Second
	moduleFails         = "the login module lets nobody in"
)

func addFile[T any](b builder, path string, of format[T]) *file[T] {
	f := &file[T]{path: path, reload: b.isTrue("reload"), read: b.env.ReadFile, format: of}
	if b.isTrue("decrypt") {
		f.cipher = &jasypt.Cipher{Algorithm: b.options["algorithm"],
			Password: b.env.Getenv(jasypt.PasswordVariable)}
	}
	b.realm.files = append(b.realm.files, f)
	return f
}

// get returns the content for a login. The error is an *access.Outage.
func (f *file[T]) get() (T, error) {
	v := f.refresh()
	if v.failure != nil {
		return v.content, &access.Outage{Err: v.failure}
	}
	return v.content, nil
}

// loaded returns the content as last read, without blocking. It must follow a get.
func (f *file[T]) loaded() (_ T, readable bool) {
	v := f.latest.Load()
	return v.content, v.failure == nil
}

// refresh reads the file if it has never been read successfully, or if it has changed and reload is
// set.
func (f *file[T]) refresh() *version[T] {
	f.mu.Lock()
	defer f.mu.Unlock()
	old := f.latest.Load()
	good := old != nil && old.failure == nil
	if good && !f.reload {
		return old
	}
	stat, err := os.Stat(f.path)
	if good && err == nil && f.stat != nil && unchanged(f.stat, stat) {
		return old
	}
	f.stat = nil
	if err == nil && time.Since(stat.ModTime()).Abs() > timestampResolution {
		f.stat = stat
	}
	v := new(version[T])
	data, err := f.read(f.path)
	switch {
	case err != nil:
		v.failure = unreadable(f.path, err, moduleFails)
	case good && bytes.Equal(data, f.data):
		return old
	default:
		f.decode(data, v)
	}
	if old != nil && !good && v.failure != nil && *old.failure == *v.failure {
		return old
	}
	if f.reload {
		f.data = data
	}
	if old == nil {
		f.taken = v // the first content is not a change
	}
	f.latest.Store(v)
	return v
}

func unchanged(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime()) &&
		a.Mode() == b.Mode()
}

func (f *file[T]) decode(data []byte, v *version[T]) {
	if strings.ContainsRune(charset.Text(data), 0) {
		v.failure = &Problem{Broken, f.path, 0, hasNULBytes, moduleFails, saveAsUTF8}
		return
	}
	parsed := f.format.read(data)
	values, repeated := parsed.Values, parsed.Repeated
	if f.cipher != nil {
		if err := decrypt(values, jasypt.PasswordVariable, *f.cipher); err != nil {
			a := advice.Of(err)
			v.failure = &Problem{Unreadable, f.path, 0, a.Text, moduleFails, a.Fix}
			return
		}
	}
	warn := func(text, consequence, fix string) {
		if len(v.warnings) < maxWarnings {
			v.warnings = append(v.warnings, &Problem{Suspect, f.path, 0, text, consequence, fix})
		}
	}
	for _, e := range parsed.Invalid[:min(len(parsed.Invalid), maxWarnings)] {
		v.warnings = append(v.warnings, &Problem{Suspect, f.path, e.Line, charset.InvalidLine,
			"its user or group does not exist", saveAsUTF8})
	}
	slices.Sort(repeated)
	for _, key := range slices.Compact(repeated) {
		warn(quote(key)+" has more than one line", "only the last line counts, as in ActiveMQ",
			"keep one line, and give a group all its members there")
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if properties.IsQuoted(values[key]) && len(v.warnings) < maxWarnings {
			warn("the value of "+quote(key)+" is in quotes", "they are part of the value, as in ActiveMQ",
				"remove them")
			if values[key][0] != '"' { // check --production has passed files with other quotes
				v.warnings[len(v.warnings)-1].Severity = Caution
			}
		}
	}
	v.content = f.format.parse(values, warn)
}

func (f *file[T]) name() string { return f.path }

func (f *file[T]) poll() bool {
	previous := f.polled
	f.polled = f.refresh()
	return f.polled == previous
}

func (f *file[T]) takeChange() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	previous := f.taken
	f.taken = f.polled
	return f.taken != previous
}

func (f *file[T]) problems() []*Problem {
	v := f.refresh()
	if v.failure != nil {
		return []*Problem{v.failure}
	}
	return v.warnings
}

// quote quotes a name from a file for a message.
func quote(name string) string { return fmt.Sprintf("%.100q", name) }
