package dist

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"hopwire"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/sandbox"
	"hopwire/test/kit/wait"
)

// demoPassed matches the output of hopwire demo if its three scenarios pass.
const demoPassed = `(^  passed$.*){3}`

// The users that run the artifacts when the test runs as root.
const (
	brokerUser = 65534
	otherUser  = 65533
)

// shell is a user's environment: a home directory, and no Go toolchain on the PATH.
type shell struct {
	t    *testing.T
	home string
	uid  int
	env  []string
}

func newShell(t *testing.T, uid int) shell {
	t.Helper()
	s := shell{t: t, home: need.ShortDir(t), uid: uid}
	if os.Geteuid() != 0 {
		s.uid = os.Geteuid()
	}
	must.OK(t, os.Chown(s.home, s.uid, -1))
	must.OK(t, os.Chmod(s.home, 0o755))
	s.env = []string{"HOME=" + s.home, "TMPDIR=" + s.home, "PATH=/usr/bin:/bin"}
	return s
}

func (s shell) command(args ...string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env = s.home, s.env
	if id := uint32(s.uid); s.uid != os.Geteuid() {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id}}
	}
	return cmd
}

// expect runs a command that must exit with code and print a match of pattern.
func (s shell) expect(code int, pattern string, args ...string) {
	s.t.Helper()
	cmd := s.command(args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !regexp.MustCompile(`(?ms)`+pattern).Match(out) {
		s.t.Fatalf("%q: %v\n%s\nwant exit %d and %s", args, err, out, code, pattern)
	}
}

// start runs a broker until it is ready. The result waits for it to exit with code 0.
func (s shell) start(args ...string) (exited func()) {
	s.t.Helper()
	var out wait.Output
	cmd := s.command(args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	must.OK(s.t, cmd.Start())
	s.t.Cleanup(func() { _ = cmd.Process.Kill() }) // it has usually exited
	wait.For(s.t, wait.Timeout, "ready", func() (string, bool) {
		return out.String(), strings.Contains(out.String(), "\nready\n")
	})
	return func() {
		s.t.Helper()
		if err := cmd.Wait(); err != nil {
			s.t.Errorf("%q: %v\n%s", args, err, out.String())
		}
	}
}

// edit replaces pairs of texts in a file.
func edit(t *testing.T, file string, pairs ...string) {
	t.Helper()
	text, err := os.ReadFile(file)
	must.OK(t, err)
	must.OK(t, os.WriteFile(file, []byte(strings.NewReplacer(pairs...).Replace(string(text))), 0o644))
}

func freeAddress(t *testing.T) string { return fmt.Sprint("127.0.0.1:", broker.FreePort(t)) }

// bridgeTo makes a second broker with hopwire init, enables its bridge to peer, and moves messages
// over that bridge with the JMS client.
func bridgeTo(s shell, program, peer string) {
	t := s.t
	t.Helper()
	address := freeAddress(t)
	s.expect(0, "created", program, "init", "b")
	edit(t, filepath.Join(s.home, "b/conf/activemq.xml"), `"localhost"`, `"b"`,
		"127.0.0.1:61616", address, "peer.example:61616", peer,
		":61613", ":0", ":1883", ":0", ":5672", ":0", `"8161"`, `"0"`,
		"<!--\n    <networkConnectors>", "<networkConnectors>",
		"</networkConnectors>\n    -->", "</networkConnectors>")
	s.expect(0, `served`, program, "check", "b/conf/activemq.xml")
	exited := s.start(program, "start", "--one-hop", "b/conf/activemq.xml")

	client := jms.Start(t, jms.V5)
	for _, route := range [][2]string{{address, peer}, {peer, address}} {
		queue := "queue://from." + strings.ReplaceAll(route[0], ":", ".")
		from, to := client.Connect("tcp://"+route[0]), client.Connect("tcp://"+route[1])
		sent := from.Send(queue, 50, "m{}")
		for i, m := range to.Consumer(queue).Wait(len(sent), wait.Timeout) {
			if m.ID != sent[i] {
				t.Fatalf("message %d of %s is %s, want %s", i, queue, m.ID, sent[i])
			}
		}
		must.OK(t, from.Close())
		must.OK(t, to.Close())
	}
	// The bridge counts a message when it is stored, which may be after its delivery.
	counted := regexp.MustCompile(`(?ms)^broker b .* RUNNING +forwarded 50, received 50`)
	wait.For(t, wait.Timeout, "the bridge's counts", func() (string, bool) {
		out, err := s.command(program, "status", "-b", "b").CombinedOutput()
		return string(out), err == nil && counted.Match(out)
	})
	s.expect(0, `^broker b stopped$`, program, "stop", "--data-dir", "b")
	exited()
}

func TestBrokersFromTheReleaseArtifactsMoveJMSMessagesOverABridge(t *testing.T) {
	if out, entered := sandbox.Entered(t); entered {
		testImage(t, out)
		return
	}
	need.ActiveMQ(t)
	need.MdBook(t)
	out := need.ShortDir(t)
	must.OK(t, os.Chmod(out, 0o755))
	buildArtifacts(t, "../..", out)
	user := newShell(t, brokerUser)
	user.expect(0, `\.tar\.gz: OK\n.*\.deb: OK\n.*\.rpm: OK\n.*\.image\.tar: OK\n.*\.tgz: OK\n`+
		`.*\.cdx\.json: OK\n`, "sh", "-c", "cd "+out+"; sha256sum -c SHA256SUMS")

	t.Run("archive", func(t *testing.T) { testArchive(t, out) })
	t.Run("manual", func(t *testing.T) {
		newShell(t, brokerUser).expect(0, `/docs/start/tutorial\.html\n`, "tar", "-tzf",
			filepath.Join(out, "hopwire-manual-"+hopwire.Version+".tar.gz"))
	})
	t.Run("built again", func(t *testing.T) { testRebuild(t, out) })
	t.Run("deb", func(t *testing.T) { testPackage(t, out) })
	t.Run("rpm", func(t *testing.T) { testRPM(t, out) })
	t.Run("image", func(t *testing.T) { sandbox.Repeat(t, out) })
}

func testArchive(t *testing.T, out string) {
	s := newShell(t, brokerUser)
	name := "hopwire-" + hopwire.Version + "-linux-" + runtime.GOARCH
	s.expect(0, "", "tar", "-xzf", filepath.Join(out, name+".tar.gz"))
	dir := filepath.Join(s.home, name)
	program := filepath.Join(dir, "hopwire")
	version := "^hopwire " + hopwire.Version + " "
	if _, err := os.Stat("../../.git"); err == nil {
		version += `.* commit [0-9a-f]{12}`
	}
	s.expect(0, version, program, "version")
	s.expect(0, "cockroachdb/pebble/v2: LICENSE", "cat", filepath.Join(dir, "THIRD-PARTY-LICENSES"))
	testManual(t, dir)
	testSBOM(t, filepath.Join(out, name+".cdx.json"), program)
	s.expect(0, demoPassed, program, "demo")

	file, address := filepath.Join(dir, "conf/activemq.xml"), freeAddress(t)
	edit(t, file, "127.0.0.1:61616", address)
	exited := s.start(program, "start", file)
	bridgeTo(s, program, address)
	s.expect(0, `^broker localhost stopped$`, program, "stop")
	exited()
}

// unitValues returns the values of one key of a systemd unit, with absolute paths moved below root.
func unitValues(unit []byte, key, root string) (values []string) {
	for _, m := range regexp.MustCompile(`(?m)^`+key+`=(.*)$`).FindAllSubmatch(unit, -1) {
		values = append(values,
			regexp.MustCompile(`(^|[ =])/`).ReplaceAllString(string(m[1]), "${1}"+root+"/"))
	}
	return values
}

// testPackage unpacks the package without installing it, and runs its unit's command line.
func testPackage(t *testing.T, out string) {
	need.PackageTool(t, "dpkg-deb")
	s := newShell(t, brokerUser)
	debs, err := filepath.Glob(filepath.Join(out, "*.deb"))
	must.OK(t, err)
	s.expect(0, `\A/etc/hopwire/activemq.xml\n/etc/hopwire/credentials.properties\n`,
		"dpkg-deb", "--info", debs[0], "conffiles")
	s.expect(0, `useradd --system`, "dpkg-deb", "--info", debs[0], "postinst")
	s.expect(0, "", "dpkg-deb", "--extract", debs[0], ".")
	s.expect(0, "", "ls", "usr/share/bash-completion/completions/hopwire",
		"usr/share/zsh/vendor-completions/_hopwire", "usr/share/fish/vendor_completions.d/hopwire.fish",
		"usr/share/doc/hopwire/CHANGELOG.md")
	testManual(t, filepath.Join(s.home, "usr/share/doc/hopwire"))
	s.expect(0, demoPassed, filepath.Join(s.home, "usr/bin/hopwire"), "demo")
	unit, err := os.ReadFile(filepath.Join(s.home, "usr/lib/systemd/system/hopwire.service"))
	must.OK(t, err)
	args := strings.Fields(unitValues(unit, "ExecStart", s.home)[0])
	if len(args) != 4 || args[2] != "--one-hop" {
		t.Fatalf("the unit runs %q", args)
	}
	s.expect(0, `^  listens   openwire  tcp://127.0.0.1:61616\n  store `, args[0], "start", "--check",
		args[3]) // and no other port, nor a console
	testNewNetwork(t, args)
	program, address := args[0], freeAddress(t)
	edit(t, args[3], "127.0.0.1:61616", address)
	s.expect(0, "", "mkdir", "-m", "755", "run")
	service := s
	service.env = append(unitValues(unit, "Environment", s.home), s.env...)
	exited := service.start(args...)
	bridgeTo(s, program, address)

	data := filepath.Join(s.home, "var/lib/hopwire")
	admin := service
	if os.Geteuid() == 0 {
		other := newShell(t, otherUser)
		other.expect(3, "no permission", program, "stop", "--data-dir", data)
		other.env = append(unitValues(unit, "Environment", s.home), other.env...)
		other.expect(1, "must be a directory of this user", program, "stop")
		admin.uid = 0
	}
	service.expect(0, `"dataFolder": "`+data+`/data/store"`, program, "status", "--json")
	admin.expect(0, `^broker localhost .* up `, program, "status")
	admin.expect(0, `^broker localhost stopped$`, program, "stop")
	exited()
}

// testRPM installs the package below a directory. Its scripts would need a whole system there.
func testRPM(t *testing.T, out string) {
	need.PackageTool(t, "rpm")
	need.Root(t)
	s := newShell(t, brokerUser)
	admin := s
	admin.uid = 0
	rpms, err := filepath.Glob(filepath.Join(out, "hopwire-"+hopwire.Version+"-1.*.rpm"))
	must.OK(t, err)
	admin.expect(0, `^preinstall.*useradd --system`, "rpm", "--query", "--scripts", "-p", rpms[0])
	admin.expect(0, `^drwxr-x--- root hopwire  /etc/hopwire\n.* cn /etc/hopwire/activemq.xml$`, "rpm",
		"--query", "-p", rpms[0], "--queryformat",
		`[%{FILEMODES:perms} %{FILEUSERNAME} %{FILEGROUPNAME} %{FILEFLAGS:fflags} %{FILENAMES}\n]`)
	admin.expect(0, "", "rpm", "--root", s.home, "--install", "--nodeps", "--noscripts", rpms[0])
	s.expect(0, demoPassed, filepath.Join(s.home, "usr/bin/hopwire"), "demo")
	unit, err := os.ReadFile(filepath.Join(s.home, "usr/lib/systemd/system/hopwire.service"))
	must.OK(t, err)
	testNewNetwork(t, strings.Fields(unitValues(unit, "ExecStart", s.home)[0]))
}
