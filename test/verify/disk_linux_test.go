package verify

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// The request EXT4_IOC_SHUTDOWN of linux/ext4.h, and its flag EXT4_GOING_FLAGS_NOLOGFLUSH.
const (
	shutDown     = 0x8004587d
	withoutFlush = 2
)

// disk is an ext4 file system in a file. Unlike kill -9, a cut of its power loses what the kernel
// has only in its cache.
type disk struct {
	t          *testing.T
	image, dir string
}

func newDisk(t *testing.T, dir string) *disk {
	t.Helper()
	need.Root(t)
	d := &disk{t: t, image: filepath.Join(t.TempDir(), "disk"), dir: dir}
	must.OK(t, os.MkdirAll(dir, 0o755))
	err := execute("mkfs.ext4", "-q", "-N", "4096", "-J", "size=8", d.image, "4G")
	if err == nil {
		err = d.mount()
	}
	need.Feature(t, err == nil, fmt.Sprint("ext4 on a loop device: ", err))
	t.Cleanup(d.unmount)
	return d
}

func execute(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return nil
}

func (d *disk) mount() error { return execute("mount", "-o", "loop", d.image, d.dir) }

func (d *disk) unmount() { must.OK(d.t, unix.Unmount(d.dir, unix.MNT_DETACH)) }

// powerOff ends all writing, without flushing data or journal.
func (d *disk) powerOff() {
	dir := must.Get(os.Open(d.dir))(d.t)
	defer dir.Close()
	must.OK(d.t, unix.IoctlSetPointerInt(int(dir.Fd()), shutDown, withoutFlush))
}

// powerOn mounts what has reached the disk. It mounts a copy, because another test's mount
// namespace may keep the dead file system alive.
func (d *disk) powerOn() {
	d.unmount()
	must.OK(d.t, execute("cp", "--sparse=always", d.image, d.image+".new"))
	must.OK(d.t, os.Rename(d.image+".new", d.image))
	must.OK(d.t, d.mount())
}

func TestAPowerCutLosesOnlyUnsyncedWrites(t *testing.T) {
	t.Parallel()
	d := newDisk(t, t.TempDir())
	name := filepath.Join(d.dir, "log")
	// The kernel may write its cache back at any time, so one cut need not lose anything.
	wait.For(t, wait.Timeout, "a cut that leaves only the synced text", func() (string, bool) {
		file := must.Get(os.Create(name))(t)
		must.Get(file.WriteString("synced"))(t)
		must.OK(t, file.Sync())
		must.Get(file.WriteString(", and not"))(t)
		d.powerOff()
		file.Close()
		d.powerOn()
		text := string(must.Get(os.ReadFile(name))(t))
		return text, text == "synced"
	})
}
