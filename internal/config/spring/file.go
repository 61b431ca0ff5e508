package spring

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hopwire/internal/netio/address"
)

// unfitError says why a file that exists is not read.
type unfitError string

func (e unfitError) Error() string { return string(e) }

func unfit(path, why string) error {
	return &fs.PathError{Op: "read", Path: path, Err: unfitError(why)}
}

// Cause returns why a file could not be read, without the system call and the path.
func Cause(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}

// ReadRegularFile is ReadFile without pipes, which can be read only once.
func ReadRegularFile(path string) ([]byte, error) { return ReadLargeFile(path, MaxFileBytes) }

// ReadLargeFile is ReadRegularFile with another limit.
func ReadLargeFile(path string, maxBytes int) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, unfit(path, "not a regular file")
	}
	return readUpTo(path, maxBytes)
}

func largerThan(maxBytes int) string { return fmt.Sprintf("larger than %d bytes", maxBytes) }

// ReadFile reads a configuration or property file, which may be a pipe, up to the size limit. It
// blocks on a pipe without a writer, so the caller must limit the time.
func ReadFile(path string) ([]byte, error) { return readUpTo(path, MaxFileBytes) }

func readUpTo(path string, maxBytes int) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	switch mode := info.Mode(); {
	case mode.IsDir():
		return nil, unfit(path, "is a directory")
	case !mode.IsRegular() && mode.Type() != fs.ModeNamedPipe:
		return nil, unfit(path, "not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, int64(maxBytes)+1))
	if err == nil && len(data) > maxBytes {
		err = unfit(path, largerThan(maxBytes))
	}
	return data, err
}

// FilePath returns the path that a file: URL names, and whether location is such a URL.
func FilePath(location string) (path string, isURL bool, err error) {
	path, isURL = strings.CutPrefix(location, "file:")
	if !isURL {
		return location, false, nil
	}
	for _, host := range []string{"///", "//localhost/"} {
		if rest, ok := strings.CutPrefix(path, host); ok {
			path = "/" + rest
		}
	}
	path, err = address.Path(path)
	return path, true, err
}

var errRemote = errors.New("only local files are read")

// paths returns the files that a Spring resource names. A file: URL is relative to the working
// directory, classpath: to ${activemq.conf}, and a plain path to the file that names it. The last
// part may have the wildcard *.
func (d *Document) paths(location, from string) ([]string, error) {
	path, isURL, err := FilePath(location)
	scheme, rest, _ := strings.Cut(location, ":")
	switch {
	case err != nil:
		return nil, err
	case scheme == "classpath", scheme == "classpath*":
		path = filepath.Join(d.env.Directories["activemq.conf"], rest)
	case isURL, filepath.IsAbs(path):
	case strings.HasPrefix(rest, "//"):
		return nil, errRemote
	default:
		path = filepath.Join(filepath.Dir(from), path)
	}
	dir, pattern := filepath.Split(path)
	if _, err := os.Stat(path); err == nil || !strings.Contains(pattern, "*") {
		return []string{path}, nil
	}
	names, err := fs.Glob(os.DirFS(filepath.Clean(dir)), pattern)
	for i := range names {
		names[i] = filepath.Join(dir, names[i])
	}
	return names, err
}

// Read reads a file within the document's limits, and at most once, since it may be a pipe.
func (d *Document) Read(path string) ([]byte, error) {
	if data, ok := d.files[path]; ok {
		return data, nil
	}
	if len(d.files) >= maxFiles {
		return nil, unfit(path, fmt.Sprintf("the configuration names more than %d files", maxFiles))
	}
	data, err := d.env.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if d.bytesRead += len(data); d.bytesRead > maxTotalBytes {
		return nil, unfit(path, fmt.Sprintf("the files together are larger than %d bytes", maxTotalBytes))
	}
	d.files[path] = data
	return data, nil
}

func isPipe(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().Type() == fs.ModeNamedPipe
}
