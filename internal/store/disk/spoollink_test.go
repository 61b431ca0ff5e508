package disk_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"hopwire/internal/store"
	"hopwire/internal/store/disk"
)

func TestASpoolFolderThatIsALinkIsEmptiedAndStays(t *testing.T) {
	link := filepath.Join(t.TempDir(), "spool")
	if err := os.Symlink(t.TempDir(), link); err != nil {
		t.Fatal(err)
	}
	p := disk.NewSpool(disk.Options{Dir: link})
	if err := errors.Join(p.Clear(), p.Apply([]*store.Batch{spooled(1, 10)}), p.Close()); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(link); err != nil || len(left) > 0 {
		t.Errorf("behind the link: %v, %v", left, err)
	}
}
