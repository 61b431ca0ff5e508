package cli

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestTheDefaultBrokerIsPersistentAndListensOnLoopback(t *testing.T) {
	home := filepath.Join(t.TempDir(), `a&"b`)
	t.Setenv("HOME", home)
	t.Setenv("XDG_DATA_HOME", "")
	store := regexp.QuoteMeta(home + "/.local/share/hopwire/localhost/KahaDB")
	expect(t, exitDone, `tcp://127\.0\.0\.1:61616.*`+store, "start", "--check")
	t.Setenv("XDG_DATA_HOME", filepath.Dir(home))
	expect(t, exitDone, filepath.Dir(home)+"/hopwire/localhost/KahaDB", "start", "--check")
	t.Setenv("XDG_DATA_HOME", "")
	t.Setenv("HOME", "")
	expect(t, exitUsage, `no data directory.*set XDG_DATA_HOME`, "start")
}

func TestInitWritesAServedConfigurationAndNeverOverwrites(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new")
	file := filepath.Join(dir, "conf", "activemq.xml")
	credentials := filepath.Join(dir, "conf", "credentials.properties")
	expect(t, exitDone, `hopwire start `+file+`\n$`, "init", dir)
	expect(t, exitDone, ``, "check", file)
	expect(t, exitDone, `tcp://127\.0\.0\.1:61616.*:8161/.*`+dir+`/data/store`, "start", "--check",
		file)
	if info, err := os.Stat(credentials); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the credentials are %v, %v; want mode 0600", info, err)
	}
	if err := os.WriteFile(credentials, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, exitUsage, `activemq.xml already exists`, "init", dir)
	os.Remove(file)
	expect(t, exitUsage, `credentials.properties already exists`, "init", dir)
	if text, _ := os.ReadFile(credentials); string(text) != "mine" {
		t.Errorf("the credentials became %q", text)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("a refused init left activemq.xml")
	}
}

func TestCommandsFindABrokerByItsDataDirectory(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true})
	t.Setenv("TMPDIR", need.ShortDir(t))
	expect(t, exitUnavailable, `no broker is running .* --data-dir DIR`, "status")
	expect(t, exitDone, `^broker b .* pid \d+ `, "status", "--data-dir", b.Dir())
	expect(t, exitUsage, `--data-dir is empty`, "stop", "--data-dir", "")
	expect(t, exitUsage, `--data-dir: .*no such file`, "stop", "--data-dir", b.Dir()+"/none")
	expect(t, exitDone, `^broker b stopped\n$`, "stop", "--data-dir", b.Dir())
	expect(t, exitUnavailable, `found no running broker in `, "status", "--data-dir", b.Dir())
}

func TestNoHintNamesACommandThatDeletesMessages(t *testing.T) {
	t.Parallel()
	deletes := regexp.MustCompile(`hopwire (consumer|purge|delete|remove-durable)`)
	words := slices.Collect(maps.Keys(activeMQCommands))
	for _, guess := range guessedCommands {
		asksForThat := guess.words == "consume receive recv" || guess.words == "rm del remove"
		if !asksForThat {
			words = append(words, strings.Fields(guess.words)...)
		}
	}
	for _, word := range words {
		if out, code := play(t, "help", word); deletes.MatchString(out) || code != exitUsage {
			t.Errorf("hopwire %s exits with %d and says %s", word, code, out)
		}
	}
}

func TestProducerWarnsThatItIgnoresPipedInput(t *testing.T) {
	t.Parallel()
	pipe, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	defer w.Close()
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	for _, c := range []struct {
		in    *os.File
		flag  string
		warns bool
	}{{pipe, "--sleep=0", true}, {pipe, "--message=m", false}, {null, "--sleep=0", false}} {
		var out, errOut wait.Output
		code := runMain(t, []string{"producer", "--brokerUrl", b.URL(), "--messageCount=1", c.flag}, c.in,
			&out, &errOut)
		if code != exitDone || strings.Contains(errOut.String(), "ignores standard input") != c.warns {
			t.Errorf("%s with %s: exit %d, %q", c.flag, c.in.Name(), code, errOut.String())
		}
	}
}

func TestTheVersionNamesTheCommit(t *testing.T) {
	t.Parallel()
	commit := debug.BuildSetting{Key: "vcs.revision", Value: "0123456789abcdef"}
	for want, settings := range map[string][]debug.BuildSetting{
		"":                                nil,
		" commit 0123456789ab":            {commit, {Key: "vcs.modified", Value: "false"}},
		" commit 0123456789ab (modified)": {commit, {Key: "vcs.modified", Value: "true"}},
	} {
		if got := commitOf(settings); got != want {
			t.Errorf("%v gives %q, want %q", settings, got, want)
		}
	}
}

func TestBashCompletesCommandsFlagsAndValues(t *testing.T) {
	t.Parallel()
	script, _ := play(t, "completion", "bash")
	for words, want := range map[string]string{
		"sta": "start status", "status --da": "--data-dir", "status --sort n": "name",
		"status --sort = p": "pending", "connector st": "start stop", "help ini": "init",
		"start conf": "", // left to bash, which completes file names
	} {
		out, err := exec.Command("bash", "-c", script+`COMP_WORDS=(hopwire `+words+`)
			COMP_CWORD=$((${#COMP_WORDS[@]}-1)); _hopwire; echo "${COMPREPLY[*]}"`).CombinedOutput()
		if got := strings.TrimSpace(string(out)); err != nil || got != want {
			t.Errorf("%q completes to %q, %v; want %q", words, got, err, want)
		}
	}
}

func TestInitWritesThreeMembersThatFitTogether(t *testing.T) {
	group := func() (files []string) {
		dir := t.TempDir()
		expect(t, exitDone, `hopwire start \S+/member-3.xml\nClients connect to failover:`, "init",
			"--replicated", dir)
		files, _ = filepath.Glob(filepath.Join(dir, "conf", "*"))
		for _, file := range files {
			if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("%s is %v, %v; want mode 0600", file, info, err)
			}
		}
		return files
	}
	files := group()
	expect(t, exitDone, `\A(\S+: broker localhost[^\n]+: served\n){3}[^\n]+\nserved\n\z`,
		append([]string{"check"}, files...)...)
	expect(t, exitDone, `different values of securityToken`, "check", files[0], group()[1])
	expect(t, exitUsage, `a process of its own`, "start", files[0], files[1])
	expect(t, exitDone, `^served`, "check", "-Dmember=3", "../../examples/replicated/broker.xml")
}
