package deployed

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"hopwire/internal/config"
	"hopwire/internal/manage"
)

// FileName is the name of the record in the directory of the configuration file.
const FileName = ".deployment"

const (
	maxFiles     = 200
	maxTextBytes = 100 // of each text in a deployment
	// keyFile may be renewed on the host, for example by an ACME client, so a change is no edit.
	keyFile = "host.pem"
)

// Record is the part of the record that a broker reads.
type Record struct {
	manage.Deployment
	// Files has the Digest of each of the host's files, by name.
	Files map[string]string `json:"files"`
}

// Digest returns what sha256sum prints for a file with this content.
func Digest(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

// Encode returns a deployment as a text for Decode. The text for nil is "".
func Encode(d *manage.Deployment) string {
	if d == nil {
		return ""
	}
	text, _ := json.Marshal(d) // its fields are numbers and texts
	return string(text)
}

// Decode reads the text that another member has sent. It returns nil if there is no deployment.
func Decode(text string) *manage.Deployment {
	var d manage.Deployment
	if text == "" || json.Unmarshal([]byte(text), &d) != nil || !isPlausible(&d) {
		return nil
	}
	return &d
}

func isPlausible(d *manage.Deployment) bool {
	return d.Number > 0 && d.ID != "" && max(len(d.ID), len(d.Cluster), len(d.Author)) <= maxTextBytes
}

// Reader follows the record in one directory. Any goroutine may use it.
type Reader struct {
	dir     string
	current atomic.Pointer[manage.Deployment]

	mu    sync.Mutex
	names []string // the files that the record lists
	stamp string   // the sizes and times of the record and of those files, when they were read
}

// Beside returns the Reader for a configuration file. For "" it returns nil, which is a Reader
// without a deployment.
func Beside(file string) *Reader {
	if file == "" {
		return nil
	}
	return &Reader{dir: filepath.Dir(file)}
}

// Current returns the deployment, or nil. It reads the files only if one has changed. The caller
// must not modify the result.
func (r *Reader) Current() *manage.Deployment {
	if r == nil {
		return nil
	}
	// If the disk hangs, only one caller waits for it.
	if r.mu.TryLock() {
		defer r.mu.Unlock()
		// A record that lists other files changes the next stamp too, and is then read once more.
		if stamp := r.stampOfFiles(); stamp != r.stamp {
			r.stamp = stamp
			r.current.Store(r.read())
		}
	}
	return r.current.Load()
}

func (r *Reader) stampOfFiles() string {
	var stamp strings.Builder
	for _, name := range append([]string{FileName}, r.names...) {
		info, err := os.Stat(filepath.Join(r.dir, name))
		if err == nil {
			fmt.Fprintln(&stamp, name, info.Size(), info.ModTime().UnixNano())
		}
	}
	return stamp.String()
}

func (r *Reader) read() *manage.Deployment {
	var record Record
	r.names = nil
	data, err := config.ReadRegularFile(filepath.Join(r.dir, FileName))
	if err != nil || json.Unmarshal(data, &record) != nil || !isPlausible(&record.Deployment) ||
		len(record.Files) > maxFiles {
		return nil
	}
	r.names = slices.DeleteFunc(slices.Sorted(maps.Keys(record.Files)),
		func(name string) bool { return name == keyFile || name != filepath.Base(name) })
	record.Edited = slices.ContainsFunc(r.names, func(name string) bool {
		// Only root can read the service's variables, so an unreadable file proves no edit.
		data, err := config.ReadRegularFile(filepath.Join(r.dir, name))
		return err == nil && Digest(data) != record.Files[name]
	})
	return &record.Deployment
}
