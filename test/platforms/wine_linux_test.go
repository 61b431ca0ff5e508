package platforms

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

// inRoot runs its arguments in the Debian root $1, with the directory $2 as /tmp.
const inRoot = `root=$1; mount --bind "$2" "$root/tmp"; shift 2
	mount --rbind /proc "$root/proc"; mount --rbind /dev "$root/dev"; exec chroot "$root" "$@"`

// windows is a Wine prefix with the unpacked archive in C:\hopwire.
type windows struct{ dir string }

func newWindows(t *testing.T) windows {
	archive := artifact(t, "*-windows-amd64.zip")
	w := windows{t.TempDir()}
	must.OK(t, os.Mkdir(filepath.Join(w.dir, "wine"), 0o700))
	run(t, w.command("wine", "wineboot", "--init"))
	run(t, w.command("wineserver", "--wait"))
	server := start(t, w.command("wineserver", "--foreground", "--persistent"))
	t.Cleanup(func() { server.Stop(t) }) // it ends Wine's own programs
	run(t, exec.Command("unzip", "-q", archive, "-d", w.dir))
	unpacked := filepath.Join(w.dir, strings.TrimSuffix(filepath.Base(archive), ".zip"))
	must.OK(t, os.Rename(unpacked, w.file("")))
	return w
}

// file returns the host's path of a file in C:\hopwire.
func (w windows) file(name string) string {
	return filepath.Join(w.dir, "wine/drive_c/hopwire", name)
}

func (w windows) command(args ...string) *exec.Cmd {
	wrapper := []string{"--mount", "sh", "-ec", inRoot, "sh", installed("root"), w.dir}
	cmd := exec.Command("unshare", append(wrapper, args...)...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin", "HOME=/tmp", "WINEPREFIX=/tmp/wine",
		"WINEDEBUG=-all", "WINEDLLOVERRIDES=mscoree,mshtml="}
	return cmd
}

const windowsProgram = `C:\hopwire\hopwire.exe`

func (w windows) hopwire(args ...string) *exec.Cmd {
	return w.command(append([]string{"wine", windowsProgram}, args...)...)
}

func TestWindowsUnderWine(t *testing.T) {
	w := newWindows(t)
	const file = `C:\hopwire\conf\activemq.xml`
	stop := func(t *testing.T, broker *process) {
		expectText(t, run(t, w.hopwire("stop")), "stopped")
		if code := broker.Wait(t); code != 0 {
			t.Errorf("the broker exits with %d", code)
		}
	}
	t.Run("a reader of the store stops nothing", func(t *testing.T) {
		format := func() string { return string(must.Get(os.ReadFile(w.file("data/store/format")))(t)) }
		broker := startBroker(t, w.hopwire("start", file))
		run(t, w.hopwire("send", "q", "hello"))
		before := format()
		// The first delivery raises the format, while cmd has that file open.
		expectText(t, run(t, w.command("wine", "cmd", "/c",
			windowsProgram+` consumer q --messageCount 1 < C:\hopwire\data\store\format`)), "hello")
		expectText(t, broker.log.String(), "another program has the file format open")
		stop(t, broker)
		if format() == before {
			t.Errorf("after the stop the format is still %q", before)
		}
	})
	t.Run("a kill loses nothing", func(t *testing.T) {
		broker := startBroker(t, w.hopwire("start", file))
		l := startSender(t, local, "ledger")
		broker.Kill()
		broker = startBroker(t, w.hopwire("start", file))
		l.finish()
		l.check(local)
		stop(t, broker)
	})
	t.Run("a replicated group replaces a disk", func(t *testing.T) {
		expectText(t, run(t, w.hopwire("demo", "--replicated")), "received exactly once")
	})
}
