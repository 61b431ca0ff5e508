package disk_test

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"
)

// snapshot copies a store's directory as a kill would leave it, and returns the copy.
//
// The store may be open or failed. Pebble then still creates and deletes files in the background,
// so the copy is repeated until no file has appeared, vanished or grown while it was made.
func snapshot(t *testing.T, dir string) string {
	t.Helper()
	if _, err := os.Stat(dir); err != nil {
		t.Fatal(err)
	}
	to := filepath.Join(t.TempDir(), "s")
	eventually(t, "the files of the store stop changing", func() bool {
		if err := os.RemoveAll(to); err != nil {
			t.Fatal(err)
		}
		before, errBefore := fileSizes(dir)
		errCopy := os.CopyFS(to, os.DirFS(dir))
		after, errAfter := fileSizes(dir)
		copied, errCopied := fileSizes(to)
		err := errors.Join(errBefore, errCopy, errAfter, errCopied)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		return err == nil && maps.Equal(before, copied) && maps.Equal(after, copied)
	})
	return to
}

// fileSizes returns the size of each file below dir, by its relative path.
func fileSizes(dir string) (map[string]int64, error) {
	sizes := map[string]int64{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			sizes[path] = info.Size()
		}
		return err
	})
	return sizes, err
}
