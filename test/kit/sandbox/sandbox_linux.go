package sandbox

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// variable holds the argument of Repeat in the sandbox.
const variable = "HOPWIRE_SANDBOX"

// Repeat runs the top-level test of t again in a sandbox, where Entered returns arg.
func Repeat(t *testing.T, arg string) {
	t.Helper()
	need.Root(t) // to map more than one user
	name, _, _ := strings.Cut(t.Name(), "/")
	cmd := exec.Command(os.Args[0], "-test.run=^"+name+"$", "-test.v", "-test.timeout=15m")
	cmd.Env = append(os.Environ(), variable+"="+arg)
	ids := []syscall.SysProcIDMap{{Size: 1 << 16}}
	cmd.SysProcAttr = &syscall.SysProcAttr{UidMappings: ids, GidMappings: ids,
		GidMappingsEnableSetgroups: true,
		Cloneflags:                 unix.CLONE_NEWUSER | unix.CLONE_NEWNET | unix.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	t.Logf("in the sandbox:\n%s", out)
	if err != nil {
		t.Fatal(err)
	}
	need.Feature(t, strings.Contains(string(out), "--- PASS: "+name+" "), "what the sandbox lacked")
}

// Entered reports whether the test runs in a sandbox, and if so prepares that.
func Entered(t testing.TB) (arg string, entered bool) {
	t.Helper()
	if arg, entered = os.LookupEnv(variable); !entered {
		return "", false
	}
	must.OK(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	must.OK(t, err)
	loopback, err := unix.NewIfreq("lo")
	must.OK(t, err)
	loopback.SetUint16(unix.IFF_UP | unix.IFF_LOOPBACK | unix.IFF_RUNNING)
	must.OK(t, unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, loopback))
	must.OK(t, unix.Close(socket))
	return arg, true
}

// Mount is a file or a directory that a container sees at Path.
type Mount struct {
	From, Path string
	Writable   bool
}

// Spec describes a container.
type Spec struct {
	Root   string // the image's files
	Mounts []Mount
	UID    uint32 // also its group
	Env    []string
	Args   []string // the first is a program in /usr/local/bin
}

// Container is a running or finished container.
type Container struct {
	Log wait.Output

	t      testing.TB
	spec   Spec
	root   string
	cmd    *exec.Cmd
	exited chan struct{}
}

// Volume returns an empty directory that any user may write.
func Volume(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	must.OK(t, os.Chmod(dir, 0o777))
	return dir
}

// Files returns a directory with files that any user may read.
func Files(t testing.TB, files map[string]string) string {
	t.Helper()
	dir := Volume(t)
	for name, text := range files {
		must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return dir
}

// Start starts a container. As with Docker, it has its own /dev/shm and /etc/hosts. It is killed at
// the end of the test, and its output is shown if that has failed.
func Start(t testing.TB, s Spec) *Container {
	t.Helper()
	c := &Container{t: t, spec: s, root: t.TempDir(), exited: make(chan struct{})}
	c.mount(Mount{From: s.Root, Path: "/"})
	t.Cleanup(func() { must.OK(t, unix.Unmount(c.root, unix.MNT_DETACH)) })
	c.mount(Mount{From: Volume(t), Path: "/dev/shm", Writable: true})
	c.mount(Mount{From: Files(t, map[string]string{"hosts": "127.0.0.1 localhost\n"}) + "/hosts",
		Path: "/etc/hosts"})
	for _, m := range s.Mounts {
		c.mount(m)
	}
	c.cmd = c.command(s.Args)
	c.cmd.SysProcAttr.Cloneflags = unix.CLONE_NEWPID
	c.cmd.Stdout, c.cmd.Stderr = &c.Log, &c.Log
	must.OK(t, c.cmd.Start())
	go func() {
		_ = c.cmd.Wait() // Wait returns the exit code
		close(c.exited)
	}()
	t.Cleanup(func() {
		c.Signal(syscall.SIGKILL)
		<-c.exited
		if t.Failed() {
			t.Logf("container %q:\n%s", s.Args, c.Log.String())
		}
	})
	return c
}

// mount creates the mount point in the image, as an engine does in the container's own layer.
func (c *Container) mount(m Mount) {
	c.t.Helper()
	point, target := filepath.Join(c.spec.Root, m.Path), filepath.Join(c.root, m.Path)
	info, err := os.Stat(m.From)
	must.OK(c.t, err)
	if info.IsDir() {
		must.OK(c.t, os.MkdirAll(point, 0o755))
	} else {
		must.OK(c.t, os.WriteFile(point, nil, 0o644))
	}
	must.OK(c.t, unix.Mount(m.From, target, "", unix.MS_BIND, ""))
	if !m.Writable {
		var fs unix.Statfs_t
		must.OK(c.t, unix.Statfs(target, &fs))
		locked := uintptr(fs.Flags) & (unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC)
		must.OK(c.t, unix.Mount("", target, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY|locked, ""))
	}
}

func (c *Container) command(args []string) *exec.Cmd {
	return &exec.Cmd{Path: "/usr/local/bin/" + args[0], Args: args, Env: c.spec.Env, Dir: "/",
		SysProcAttr: &syscall.SysProcAttr{Chroot: c.root,
			Credential: &syscall.Credential{Uid: c.spec.UID, Gid: c.spec.UID}}}
}

// Exec runs a command in the container, and returns its output and its exit code.
func (c *Container) Exec(args ...string) (string, int) {
	c.t.Helper()
	cmd := c.command(args)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		c.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// Await waits until the container has printed a text.
func (c *Container) Await(text string) {
	c.t.Helper()
	wait.For(c.t, wait.Timeout, "printed: "+text, func() (string, bool) {
		exited := c.Exited()
		found := strings.Contains(c.Log.String(), text)
		if exited && !found {
			c.t.Fatalf("the container has exited without printing %q", text)
		}
		return "", found
	})
}

// Signal sends a signal to the container, unless it has exited.
func (c *Container) Signal(s syscall.Signal) { _ = c.cmd.Process.Signal(s) }

// Exited reports whether the container has exited.
func (c *Container) Exited() bool {
	select {
	case <-c.exited:
		return true
	default:
		return false
	}
}

// Wait waits for the container's end, and returns its exit code.
func (c *Container) Wait() int {
	c.t.Helper()
	wait.For(c.t, wait.Timeout, "exited", func() (string, bool) { return "", c.Exited() })
	return c.cmd.ProcessState.ExitCode()
}

// Stop sends SIGTERM, and returns the exit code.
func (c *Container) Stop() int {
	c.t.Helper()
	c.Signal(syscall.SIGTERM)
	return c.Wait()
}
