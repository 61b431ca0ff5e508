package fileserver

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"hopwire/internal/base/platform"
	"hopwire/internal/base/plural"
)

const (
	defaultMaxBytes = 1 << 30
	maxNameBytes    = 255
	// minFreeBytes are left on the disk, which the message store may share.
	minFreeBytes = 256 << 20
	// An upload is cut off if chunkBytes do not arrive within chunkTimeout.
	chunkBytes   = 256 << 10
	chunkTimeout = 30 * time.Second

	// uploadPrefix begins the name of an unfinished upload. No request can name such a file.
	uploadPrefix = ".upload-"
	// abandonedAfter is not 0, because another broker may be writing to the same folder.
	abandonedAfter = time.Hour
)

// Options configure a Folder.
type Options struct {
	Dir      string // is created by the first upload
	MaxBytes int64  // of one file; 0 means 1 GiB
	// Free returns the free bytes of a directory's file system.
	Free func(dir string) int64
}

// Folder serves the files of one directory. It is safe for concurrent use.
type Folder struct {
	Options
	log   *slog.Logger
	swept sync.Once
}

// New returns a Folder. It does not touch the disk.
func New(o Options, log *slog.Logger) *Folder {
	o.MaxBytes = cmp.Or(o.MaxBytes, defaultMaxBytes)
	return &Folder{Options: o, log: log}
}

var (
	errTooLarge = errors.New("the file is too large")
	errNoSpace  = errors.New("the disk is nearly full")
	errBroken   = errors.New("the upload broke off")
)

// Serve handles a request for a name. If it fails, it returns the status and the text for the
// caller to answer with, and otherwise 0.
func (f *Folder) Serve(w http.ResponseWriter, r *http.Request, name string) (int, string) {
	name = strings.ReplaceAll(name, ":", "_") // as in ActiveMQ, so that its files are found
	var err error
	switch {
	case r.Method != http.MethodPut && r.Method != http.MethodGet && r.Method != http.MethodDelete:
		w.Header().Set("Allow", "PUT, GET, DELETE")
		return http.StatusMethodNotAllowed, "use PUT, GET or DELETE"
	case !isValid(name):
		return http.StatusBadRequest, fmt.Sprintf("a file's name has 1 to %d bytes, no slash or control"+
			" character, and no dot at its start", maxNameBytes)
	case r.Method == http.MethodPut:
		err = f.put(w, r, name)
	default:
		err = f.getOrDelete(w, r, name)
		if errors.Is(err, fs.ErrNotExist) {
			return http.StatusNotFound, "no such file"
		}
	}
	if err == nil {
		return 0, ""
	}
	status, text := f.explain(err)
	// Java's client does not show the text of an answer.
	f.log.Warn("file server: "+text, "method", r.Method, "file", name, "folder", f.Dir, "error", err)
	return status, text
}

func (f *Folder) explain(err error) (status int, text string) {
	switch {
	case errors.Is(err, errTooLarge):
		return http.StatusRequestEntityTooLarge, "a file is limited to " + plural.Bytes(f.MaxBytes) +
			"; raise --http-fileserver-limit"
	case errors.Is(err, errNoSpace), platform.IsNoSpace(err):
		return http.StatusInsufficientStorage, "uploads leave " + plural.Bytes(minFreeBytes) +
			" of the disk free; delete the files that are no longer needed"
	case errors.Is(err, errBroken):
		return http.StatusBadRequest, "the upload is incomplete; send it again"
	}
	return http.StatusInternalServerError, "the broker cannot use this file; see its log"
}

func isValid(name string) bool {
	return filepath.IsLocal(name) && name[0] != '.' && len(name) <= maxNameBytes &&
		utf8.ValidString(name) && !strings.ContainsAny(name, `/\`) &&
		!strings.ContainsFunc(name, unicode.IsControl)
}

func (f *Folder) getOrDelete(w http.ResponseWriter, r *http.Request, name string) error {
	root, err := os.OpenRoot(f.Dir)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // nothing is written through its own descriptor
	info, err := root.Lstat(name)
	switch {
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fs.ErrNotExist
	case r.Method == http.MethodDelete:
		if err := root.Remove(name); err != nil {
			return err
		}
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	file, err := root.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	// The console has the same origin, so a browser must not run or show an upload.
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment")
	w.Header().Add("Content-Security-Policy", "sandbox")
	http.ServeContent(w, r, "", time.Time{}, file)
	return nil
}

func (f *Folder) put(w http.ResponseWriter, r *http.Request, name string) error {
	if r.ContentLength > f.MaxBytes {
		return errTooLarge
	}
	if err := platform.MakePrivateDir(f.Dir); err != nil {
		return err
	}
	root, err := os.OpenRoot(f.Dir)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // nothing is written through its own descriptor
	f.swept.Do(func() { removeAbandoned(root) })
	partial := uploadPrefix + rand.Text()
	file, err := root.OpenFile(partial, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = cmp.Or(f.receive(w, r, file), file.Close())
	if err == nil {
		err = root.Rename(partial, name)
	}
	if err != nil {
		return errors.Join(err, root.Remove(partial))
	}
	if err := syncNames(root); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// receive writes the body to a file, and syncs it. Java's client does not announce the length.
func (f *Folder) receive(w http.ResponseWriter, r *http.Request, file *os.File) error {
	body := clientReader{r.Body}
	for total := int64(0); ; {
		if f.Free(f.Dir) < minFreeBytes {
			return errNoSpace
		}
		err := http.NewResponseController(w).SetReadDeadline(time.Now().Add(chunkTimeout))
		if err != nil {
			return err
		}
		n, err := io.CopyN(file, body, chunkBytes)
		total += n
		switch {
		case total > f.MaxBytes:
			return errTooLarge
		case errors.Is(err, io.EOF):
			return file.Sync()
		case err != nil:
			return err
		}
	}
}

// clientReader distinguishes the client's faults from those of the disk.
type clientReader struct{ body io.Reader }

// Read implements io.Reader.
func (c clientReader) Read(p []byte) (int, error) {
	n, err := c.body.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: %w", errBroken, err)
	}
	return n, err
}

func syncNames(root *os.Root) error {
	if runtime.GOOS == "windows" { // it cannot sync a directory
		return nil
	}
	dir, err := root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}

// removeAbandoned deletes the uploads that a crash has left. A failure only wastes space.
func removeAbandoned(root *os.Root) {
	names, _ := fs.Glob(root.FS(), uploadPrefix+"*")
	for _, name := range names {
		info, err := root.Lstat(name)
		if err == nil && time.Since(info.ModTime()) > abandonedAfter {
			_ = root.Remove(name)
		}
	}
}
