package docs

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/cli"
	"hopwire/internal/manage"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// maxWait allows for a busy machine, and for compiling the Go client with an empty cache.
const maxWait = 5 * time.Minute

// TestMain makes the test binary the hopwire command when it is called by that name, which saves
// linking a second binary.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "hopwire" {
		os.Exit(cli.Process())
	}
	os.Exit(m.Run())
}

var (
	// A step is a heading, a fenced block with the text before it, or an address to open.
	step = regexp.MustCompile("(?ms)^#+ (?P<heading>[^\n]+)|<(?P<url>http://[^>]+)>|" +
		"(?:`(?P<file>[\\w.]+)`:\n\n)?^```(?P<kind>\\w+)\n(?P<text>.*?)^```")
	port = regexp.MustCompile(`\b(616\d\d|8161)\b`)
	// Without --brokerUrl, these commands would connect to a port that is not the test's.
	clientCommand = regexp.MustCompile(`^hopwire (send|tail|producer|consumer|browse) `)
)

// languages are the headings of the tutorial's sections of which a reader chooses one.
var languages = []string{"Python", "Java", "Go", "JavaScript"}

// A reader follows the tutorial in an empty directory. It saves each block whose introduction ends
// with a file name, runs the lines of each sh block, and expects the lines of a text block in
// their output.
type reader struct {
	t       *testing.T
	page    string // with free ports, and the path of this repository
	dir     string
	bin     string // the first directory of the PATH
	runtime string
	output  string // of the last sh block
	last    string // the last command
	brokers []*exec.Cmd
}

func newReader(t *testing.T) *reader {
	t.Helper()
	r := &reader{t: t, dir: need.ShortDir(t), bin: t.TempDir(), runtime: need.ShortDir(t)}
	source, err := filepath.Abs(root)
	must.OK(t, err)
	free := map[string]string{}
	r.page = port.ReplaceAllStringFunc(read(t, "docs/start/tutorial.md"), func(p string) string {
		if free[p] == "" {
			free[p] = strconv.Itoa(broker.FreePort(t))
		}
		return free[p]
	})
	r.page = strings.ReplaceAll(r.page, "~/hopwire", "'"+source+"'")
	self, err := os.Executable()
	must.OK(t, err)
	must.OK(t, os.Symlink(self, filepath.Join(r.bin, "hopwire")))
	return r
}

// follow takes the steps of the sections whose headings it is given true for, and returns how many
// outputs it has compared.
func (r *reader) follow(wanted func(heading string) bool) (compared int) {
	section := ""
	for _, match := range step.FindAllStringSubmatch(r.page, -1) {
		part := func(name string) string { return match[step.SubexpIndex(name)] }
		switch {
		case part("heading") != "":
			section = part("heading")
		case !wanted(section):
		case part("url") != "":
			r.open(part("url"))
		case part("file") != "":
			must.OK(r.t, os.WriteFile(filepath.Join(r.dir, part("file")), []byte(part("text")), 0o600))
		case part("kind") == "sh":
			r.output = ""
			for line := range strings.Lines(part("text")) {
				r.run(strings.TrimSpace(line))
			}
		case part("kind") == "text":
			r.expect(part("text"))
			compared++
		default:
			r.t.Fatalf("%s: a block is neither a file, commands nor output:\n%s", section, match[0])
		}
	}
	return compared
}

// run runs a command to its end, or a broker until it is ready.
func (r *reader) run(line string) {
	if clientCommand.MatchString(line) && !strings.Contains(line, "--brokerUrl") {
		r.t.Fatalf("%s: add --brokerUrl, so that the test can replace the port", line)
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), maxWait)
	r.t.Cleanup(cancel)
	r.last = line
	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+line)
	cmd.Dir, cmd.WaitDelay = r.dir, time.Second
	cmd.Env = append(os.Environ(), "HOPWIRE_RUNTIME_DIR="+r.runtime,
		"PATH="+r.bin+string(filepath.ListSeparator)+os.Getenv("PATH"))
	var output wait.Output
	cmd.Stdout, cmd.Stderr = &output, &output
	must.OK(r.t, cmd.Start())
	if strings.HasPrefix(line, "hopwire start ") {
		r.brokers = append(r.brokers, cmd)
		r.t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context has killed it
		wait.For(r.t, wait.Timeout, line+" to print ready", func() (string, bool) {
			return output.String(), strings.Contains(output.String(), "\nready\n")
		})
		return
	}
	if err := cmd.Wait(); err != nil {
		r.t.Fatalf("%s: %v\n%s", line, err, output.String())
	}
	r.output += output.String()
}

// expect checks that the last output has these lines in this order. A line may end with "…".
func (r *reader) expect(lines string) {
	rest := "\n" + r.output
	for line := range strings.Lines(lines) {
		var found bool
		_, rest, found = strings.Cut(rest, "\n"+strings.TrimRight(line, "…\n"))
		if !found {
			r.t.Fatalf("the tutorial shows\n%sbut the output is\n%s", lines, r.output)
		}
	}
}

// awaitGreetings waits until the programs' queue has no consumer, and so many messages.
func (r *reader) awaitGreetings(want int64) {
	awaitGreetings(r.t, want, func() string {
		r.output = ""
		r.run("hopwire status --json")
		return r.output
	})
}

func awaitGreetings(t *testing.T, want int64, statusJSON func() string) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprint(want, " messages in greetings"), func() (string, bool) {
		var all []manage.Status
		must.OK(t, json.Unmarshal([]byte(statusJSON()), &all))
		for _, d := range all[0].Destinations {
			if d.Name == "queue://greetings" {
				return fmt.Sprintf("%+v", d), d.Size == want && d.Consumers == 0
			}
		}
		return "no such queue", false
	})
}

// open checks that the console is at url, and that it has the queue that the reader is to click.
func (r *reader) open(url string) {
	for path, want := range map[string]string{"": "<title>Hopwire", "api/v1/network": "invoices"} {
		request, err := http.NewRequestWithContext(r.t.Context(), http.MethodGet, url+path, nil)
		must.OK(r.t, err)
		wait.For(r.t, wait.Timeout, url+path+" to have "+want, func() (string, bool) {
			response, err := http.DefaultClient.Do(request)
			must.OK(r.t, err)
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			must.OK(r.t, err)
			return string(body), strings.Contains(string(body), want)
		})
	}
}

func TestTheTutorialWorksAsItIsWritten(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	compared := r.follow(func(heading string) bool { return !slices.Contains(languages, heading) })
	if compared == 0 || len(r.brokers) != 2 {
		t.Fatalf("compared %d outputs and started %d brokers, want some and 2", compared,
			len(r.brokers))
	}
	for _, b := range r.brokers {
		if err := b.Wait(); err != nil {
			t.Errorf("%v did not stop cleanly: %v", b.Args, err)
		}
	}
}

// The tutorial's commands that download a client are not run. The clients of make deps take their
// place.
func TestTheTutorialsProgramsWorkAsTheyAreWritten(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	for _, language := range languages {
		t.Run(language, func(t *testing.T) {
			r := newReader(t)
			switch language {
			case "Python":
				must.OK(t, os.Symlink(need.Python(t, "stomp"), filepath.Join(r.bin, "python3")))
			case "Java":
				must.OK(t, os.Symlink(need.JMS6(t), filepath.Join(r.dir, "lib")))
			case "JavaScript":
				must.OK(t, os.Symlink(filepath.Join(need.Node(t), "node_modules"),
					filepath.Join(r.dir, "node_modules")))
			}
			compared := r.follow(func(heading string) bool {
				return heading == language || strings.HasSuffix(heading, "Start a broker")
			})
			if compared != 1 {
				t.Errorf("compared %d outputs, want that of the program", compared)
			}
			program := r.last
			r.awaitGreetings(0)

			// With a backlog, the program must take only the message that it prints.
			url := regexp.MustCompile(`tcp://127.0.0.1:\d+`).FindString(r.page)
			r.run("hopwire send greetings earlier --brokerUrl " + url)
			r.run(program)
			r.expect("earlier\n")
			r.awaitGreetings(1)
		})
	}
}
