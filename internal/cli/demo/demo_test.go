package demo

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/verify/ledger"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// TestAllThreeScenariosPass plays the demo as hopwire demo --plain does.
func TestAllThreeScenariosPass(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	var out strings.Builder
	if err := Run(t.Context(), &out, Options{}); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	if left, err := filepath.Glob(filepath.Join(tmp, "hopwire-demo-*")); err != nil || left != nil {
		t.Errorf("it leaves %v, %v", left, err)
	}
	if !strings.Contains(out.String(), "console of a: http://127.0.0.1:") {
		t.Errorf("it names no console:\n%s", out.String())
	}
	if n := strings.Count(out.String(), "\n  passed\n"); n != 3 {
		t.Errorf("%d stories held, want 3\n%s", n, out.String())
	}
	t.Run("in time", func(t *testing.T) {
		need.Idle(t)
		last := regexp.MustCompile(`to\s+([\d.]+)\s+s\s+after`).FindStringSubmatch(out.String())
		if last == nil || must.Get(time.ParseDuration(last[1]+"s"))(t) > replayDelay+time.Second {
			t.Errorf("the delayed messages were replayed late:\n%s", out.String())
		}
	})
}

func TestTheDemoFailsForALostOrDuplicatedMessage(t *testing.T) {
	for counts, want := range map[ledger.Counts]error{
		{Confirmed: 3, Arrived: 3, Deliveries: 3}:             nil,
		{Confirmed: 3, Arrived: 2, Deliveries: 2, Missing: 1}: errFailed,
		{Confirmed: 3, Arrived: 3, Deliveries: 4}:             errFailed,
		{Confirmed: 3, Arrived: 2, Deliveries: 3, Missing: 1}: errFailed,
	} {
		if err := reportCounts(io.Discard, counts); !errors.Is(err, want) {
			t.Errorf("%+v: error = %v, want %v", counts, err, want)
		}
	}
}

func TestTheDirectoryIsKeptAfterAFailureAndOnRequest(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	failed := errors.New("failed")
	for _, c := range []struct {
		name        string
		ctx         context.Context
		keep        bool
		err         error
		files, data bool
	}{
		{"all held", t.Context(), false, nil, false, false},
		{"all held, kept", t.Context(), true, nil, true, false},
		{"failed", t.Context(), false, failed, true, true},
		{"interrupted", ended, false, failed, false, false},
	} {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, "data"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "a.xml"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := cleanUp(c.ctx, &out, dir, c.keep, c.err); !errors.Is(err, c.err) {
			t.Errorf("%s: %v", c.name, err)
		}
		for path, want := range map[string]bool{dir: c.files, filepath.Join(dir, "data"): c.data} {
			if _, err := os.Stat(path); err == nil != want {
				t.Errorf("%s: %s is there: %v, want %v", c.name, path, err == nil, want)
			}
		}
		if strings.Contains(out.String(), dir) != c.files {
			t.Errorf("%s says %q", c.name, out.String())
		}
	}
}

func TestStayRunsANetworkToExploreUntilItIsInterrupted(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	var out wait.Output
	running := rungroup.New(t.Context())
	running.Go("demo", func(ctx context.Context) error { return Run(ctx, &out, Options{Stay: true}) })
	defer func() {
		running.Stop()
		err := running.Wait()
		if left, _ := filepath.Glob(filepath.Join(tmp, "hopwire-demo-*")); err != nil || left != nil {
			t.Errorf("it ends with %v and leaves %v", err, left)
		}
	}()
	var console string
	wait.For(t, wait.Timeout, "the console's address", func() (string, bool) {
		_, rest, _ := strings.Cut(out.String(), "Open the console: ")
		address, _, found := strings.Cut(rest, "\n")
		console = address
		return out.String(), found
	})
	shows := func(path, want string) (text string) {
		wait.For(t, wait.Timeout, want+" at /"+path, func() (string, bool) {
			response, err := http.Get(console + path)
			if err != nil {
				return err.Error(), false
			}
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			text = string(body)
			return text, err == nil && strings.Contains(text, want)
		})
		return text
	}
	for path, want := range map[string]string{
		"":                                     `<title>Hopwire`,
		"api/v1/locate?destination=refunds":    `"count":42,"reason":"NOT_INCLUDED"`,
		"api/v1/destination?name=ActiveMQ.DLQ": `"size":2,`,
		"api/v1/durables":                      `"nightly-import"`,
		"api/v1/jobs":                          `"queue://reports"`,
		"api/v1/events":                        `"ready"`,
		// The first order goes from storefront over the hub to warehouse.
		"api/v1/trace?correlationId=order-1001": `"acknowledged","destination":"queue://orders"`,
	} {
		shows(path, want)
	}
	addStuckQueue(t, shows("api/v1/locate?destination=refunds", `"fix":"add queue://refunds to`+
		` dynamicallyIncludedDestinations; hub applies the changed file within 1s"`))
	shows("api/v1/locate?destination=refunds", `{"how":"consumed","count":42,`)
}

// addStuckQueue follows the fix of the stuck queue, in the file that an explanation names.
func addStuckQueue(t *testing.T, explanation string) {
	file := regexp.MustCompile(` at (\S+hub\.xml):\d+`).FindStringSubmatch(explanation)
	if file == nil {
		t.Fatalf("no file is named in %s", explanation)
	}
	const list = "<dynamicallyIncludedDestinations>"
	text, err := os.ReadFile(file[1])
	if err == nil {
		changed := strings.Replace(string(text), list, list+`<queue physicalName="refunds"/>`, 1)
		err = os.WriteFile(file[1], []byte(changed), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
