package hostile

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// process is a broker run with "hopwire start". It can be restarted on the same directory.
type process struct {
	t     testing.TB
	name  string
	dir   string // kept short, because it contains a socket
	data  string // the data directory
	port  int
	shell string // shell commands to run before the broker
	flags []string
	run   *child.Process // nil before the first start
	log   *logged
}

// setup describes the configuration of a test broker.
type setup struct {
	name   string // default "x"
	attrs  string // of <broker>
	body   string // elements of <broker>
	scheme string // of the connector; default "tcp"
	uri    string // options of the connector's uri, with "?"
	beside string // further <transportConnector> elements
	data   string // default: a temporary directory
	shell  string
	flags  []string
	port   int  // default: a free one
	unborn bool // do not start yet
}

// newProcess writes the configuration and starts the broker.
func newProcess(t testing.TB, s setup) *process {
	t.Helper()
	dir, err := os.MkdirTemp("", "hw")
	if err != nil {
		t.Fatal(err)
	}
	if s.name == "" {
		s.name = "x"
	}
	if s.port == 0 {
		s.port = broker.FreePort(t)
	}
	if s.data == "" {
		s.data = filepath.Join(dir, "d")
	}
	p := &process{t: t, name: s.name, dir: dir, data: s.data, port: s.port, shell: s.shell,
		flags: s.flags, log: &logged{}}
	if len(p.flags) == 0 {
		p.flags = []string{"--log-level=info"}
	}
	p.write(s)
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			t.Logf("%s, the end of its log:\n%s", p.name, p.log.tail(6000))
		}
		os.RemoveAll(dir)
	})
	if !s.unborn {
		p.start()
	}
	return p
}

func (p *process) file() string { return filepath.Join(p.dir, "broker.xml") }

func (p *process) write(s setup) {
	p.t.Helper()
	text := fmt.Sprintf(`<beans xmlns="http://www.springframework.org/schema/beans">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="%s" dataDirectory="%s" %s>
%s
    <transportConnectors>
      <transportConnector name="openwire" uri="%s://127.0.0.1:%d%s"/>%s
    </transportConnectors>
  </broker>
</beans>
`, s.name, p.data, s.attrs, s.body, cmp.Or(s.scheme, "tcp"), p.port,
		strings.ReplaceAll(s.uri, "&", "&amp;"), s.beside)
	if err := os.WriteFile(p.file(), []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// command returns the command that starts the broker from its configuration file.
func (p *process) command() *exec.Cmd {
	p.t.Helper()
	path, err := broker.Binary()
	if err != nil {
		p.t.Fatal(err)
	}
	args := append([]string{"start", p.file()}, p.flags...)
	cmd := exec.Command(path, args...)
	if p.shell != "" {
		cmd = exec.Command("sh", append([]string{"-c", p.shell + `; exec "$0" "$@"`, path},
			args...)...)
	}
	cmd.Env = append(os.Environ(), "TMPDIR="+p.dir)
	cmd.Stdout, cmd.Stderr = p.log, p.log
	return cmd
}

// launch starts the process without waiting for it.
func (p *process) launch() {
	p.t.Helper()
	p.run = child.Start(p.t, p.command())
}

// start starts the process, waits until its port is open, and returns the time that took.
func (p *process) start() time.Duration {
	p.t.Helper()
	at := p.log.mark()
	if _, err := broker.Binary(); err != nil {
		p.t.Fatal(err)
	}
	began := time.Now()
	p.launch()
	p.awaitLog(at, "ready\n")
	return time.Since(began)
}

// markAfterStart returns the position in the log behind all lines of a first start. The history is
// read in the background, so its line may follow "ready".
func (p *process) markAfterStart() int {
	p.t.Helper()
	p.awaitLog(0, "starting a new history")
	return p.log.mark()
}

// kill kills the process, to simulate a crash.
func (p *process) kill() {
	if p.run != nil {
		p.run.Kill()
	}
}

// stop stops the process cleanly and returns its exit code.
func (p *process) stop() int {
	p.t.Helper()
	return p.run.Stop(p.t)
}

func (p *process) addr() string { return "127.0.0.1:" + strconv.Itoa(p.port) }

func (p *process) url() string { return "tcp://" + p.addr() }

// control returns a client for the running broker's control socket.
func (p *process) control() *control.Client {
	p.t.Helper()
	list, _ := filepath.Glob(filepath.Join(p.dir, "hopwire-*", p.name+".*"))
	for _, entry := range list {
		if strings.HasSuffix(entry, "."+strconv.Itoa(p.run.PID())) {
			socket, err := os.ReadFile(entry)
			if err != nil {
				p.t.Fatal(err)
			}
			return control.Dial(p.name, string(socket))
		}
	}
	p.t.Fatalf("%s is not on the list of running brokers", p.name)
	return nil
}

func (p *process) status() *manage.Status {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	s, err := p.control().Status(ctx)
	if err != nil {
		p.t.Fatal(err)
	}
	return s
}

func (p *process) explain(queue string) *manage.Explanation {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	x, err := p.control().Explain(ctx, queue, "")
	if err != nil {
		p.t.Fatal(err)
	}
	return x
}

// queue returns the status of a destination, or the zero value if it does not exist.
func queue(s *manage.Status, name string) manage.Destination {
	for _, d := range s.Destinations {
		if d.Name == name || d.Name == "queue://"+name {
			return d
		}
	}
	return manage.Destination{}
}

// awaitLog waits for text to appear in the log after mark, and returns its line.
func (p *process) awaitLog(mark int, text string) string {
	p.t.Helper()
	line := ""
	wait.For(p.t, wait.Timeout, fmt.Sprintf("%q in the log", text), func() (string, bool) {
		said := p.log.since(mark)
		before, after, found := strings.Cut(said, text)
		if !found {
			return said, false
		}
		rest, _, _ := strings.Cut(after, "\n")
		line = before[strings.LastIndexByte(before, '\n')+1:] + text + rest
		return "", true
	})
	return line
}

// rss returns the process's resident memory in bytes.
func (p *process) rss() int64 {
	p.t.Helper()
	return procStatus(p.t, p.run.PID(), "VmRSS:") << 10
}

// peakRSS returns the process's peak resident memory in bytes.
func (p *process) peakRSS() int64 {
	p.t.Helper()
	return procStatus(p.t, p.run.PID(), "VmHWM:") << 10
}

func procStatus(t testing.TB, pid int, field string) int64 {
	t.Helper()
	f, err := os.Open(fmt.Sprintf("/proc/%d/status", pid))
	need.Feature(t, err == nil, fmt.Sprint("the memory of a process in /proc: ", err))
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if part := strings.Fields(lines.Text()); len(part) > 1 && part[0] == field {
			n, err := strconv.ParseInt(part[1], 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Fatalf("no %s of process %d", field, pid)
	return 0
}

// files returns the number of files and sockets that the process has open.
func (p *process) files() int {
	p.t.Helper()
	list, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.run.PID()))
	if err != nil {
		p.t.Fatal(err)
	}
	return len(list)
}

// logged collects the output of a process.
type logged struct{ wait.Output }

func (l *logged) mark() int { return len(l.String()) }

func (l *logged) since(mark int) string { return l.String()[mark:] }

func (l *logged) tail(n int) string {
	all := l.since(0)
	return all[max(0, len(all)-n):]
}

// count returns the number of lines after mark that contain text.
func (l *logged) count(mark int, text string) int {
	n := 0
	for line := range strings.Lines(l.since(mark)) {
		if strings.Contains(line, text) {
			n++
		}
	}
	return n
}
