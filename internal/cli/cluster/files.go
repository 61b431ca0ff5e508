package cluster

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// file is one file in a cluster's directory.
type file struct {
	path string // with slashes
	data []byte
	mode os.FileMode
}

func publicFile(path, text string) file { return file{path, []byte(text), 0o644} }

func secretFile(path, text string) file { return file{path, []byte(text), 0o600} }

// Result says what a command has written. Its paths begin with the cluster's directory.
type Result struct {
	Created, Replaced []string
	// Saved is the directory with the earlier content of the replaced files; "" if there are none.
	Saved string
}

// writer changes a cluster's directory, and can undo that after a failure.
type writer struct {
	dir  string
	now  time.Time
	undo []func()
	Result
}

// write creates the files of fresh, which must not exist, and creates or replaces those of
// updated. After an error the directory is as it was. The error for a file that exists matches
// os.ErrExist. The folders of removed are moved to the saved files.
func write(dir string, now time.Time, fresh, updated []file, removed ...string) (Result, error) {
	w := &writer{dir: dir, now: now}
	err := w.writeAll(fresh, updated, removed)
	if err != nil {
		for _, undo := range slices.Backward(w.undo) {
			undo()
		}
		return Result{}, err
	}
	return w.Result, nil
}

func (w *writer) writeAll(fresh, updated []file, removed []string) error {
	for _, f := range fresh {
		if err := w.add(f); err != nil {
			return err
		}
	}
	for _, f := range updated {
		if err := w.update(f); err != nil {
			return err
		}
	}
	for _, name := range removed {
		err := w.remove(name)
		if err != nil {
			return err
		}
	}
	return nil
}

// remove moves a folder to the saved files, and deletes its parent if that is then empty.
func (w *writer) remove(name string) error {
	path := filepath.Join(w.dir, name)
	saved, err := w.savedPath(name)
	if err == nil {
		err = w.makeDir(filepath.Dir(saved))
	}
	if err == nil {
		err = os.Rename(path, saved)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	os.Remove(filepath.Dir(path))
	w.undo = append(w.undo, func() {
		_ = os.MkdirAll(filepath.Dir(path), 0o700)
		_ = os.Rename(saved, path)
	})
	return nil
}

func (w *writer) add(f file) error {
	path := filepath.Join(w.dir, f.path)
	w.Created = append(w.Created, path)
	return w.create(path, f.data, f.mode)
}

func (w *writer) update(f file) error {
	path := filepath.Join(w.dir, f.path)
	old, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return w.add(f)
	}
	if err != nil || bytes.Equal(old, f.data) {
		return err
	}
	saved, err := w.save(f.path, old, f.mode)
	if err != nil {
		return err
	}
	// A rename, because a broker may be running from this very folder.
	next := path + "." + filepath.Base(w.Saved)
	if err := w.create(next, f.data, f.mode); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	w.undo = append(w.undo, func() { _ = os.Rename(saved, path) })
	w.Replaced = append(w.Replaced, path)
	return nil
}

// save keeps the earlier content of a file, and returns where.
func (w *writer) save(name string, data []byte, mode os.FileMode) (path string, err error) {
	path, err = w.savedPath(name)
	if err != nil {
		return "", err
	}
	return path, w.create(path, data, mode)
}

// savedPath returns where the earlier content of a file belongs.
func (w *writer) savedPath(name string) (string, error) {
	if w.Saved == "" {
		parent := filepath.Join(w.dir, adminFolder, replacedFolder)
		if err := w.makeDir(parent); err != nil {
			return "", err
		}
		dir, err := os.MkdirTemp(parent, w.now.UTC().Format("2006-01-02T150405Z-"))
		if err != nil {
			return "", err
		}
		w.Saved = dir
		w.undo = append(w.undo, func() { os.Remove(dir) })
	}
	return filepath.Join(w.Saved, name), nil
}

// create writes a file that must not exist. It syncs, because a lost key cannot be made again.
func (w *writer) create(path string, data []byte, mode os.FileMode) error {
	if err := w.makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	w.undo = append(w.undo, func() { os.Remove(path) })
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close())
}

// makeDir creates a directory and its missing parents, for their owner alone.
func (w *writer) makeDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
		return err
	}
	if err := w.makeDir(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	w.undo = append(w.undo, func() { os.Remove(dir) })
	return nil
}
