package ageing

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// With the leak, each STOMP client leaves a buffer and an open file behind. Few packages import
// that front, so little has to be compiled again.
const (
	leakyFile = "../../internal/front/stomp/connection.go"
	leakyLine = "func (c *connection) connect(f *frame) error {\n"
	leak      = `package stomp

import "os"

var buffers [][]byte
var files []*os.File

func leak() {
	f, _ := os.Open(os.DevNull)
	files = append(files, f)
	buffers = append(buffers, make([]byte, 128<<10))
}
`
)

func plantedSource(t *testing.T) string {
	source := string(must.Get(os.ReadFile(leakyFile))(t))
	if !strings.Contains(source, leakyLine) {
		t.Fatalf("%s no longer has %q", leakyFile, leakyLine)
	}
	return strings.Replace(source, leakyLine, leakyLine+"leak()\n", 1)
}

// buildLeaky builds a broker with the leak. As in test/mutants, an overlay leaves the files alone.
func buildLeaky(t *testing.T) (binary string) {
	dir := t.TempDir()
	write := func(name, text string) string {
		must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	replace := map[string]string{leakyFile: write("planted.go", plantedSource(t))}
	replace[filepath.Join(filepath.Dir(leakyFile), "leak.go")] = write("leak.go", leak)
	overlay := must.Get(json.Marshal(struct{ Replace map[string]string }{replace}))(t)
	binary = filepath.Join(dir, "hopwire")
	cmd := exec.Command("go", "build", "-trimpath", "-pgo=off", "-ldflags=-w", "-o", binary,
		"-overlay", write("overlay.json", string(overlay)), "../../cmd/hopwire")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return binary
}

func TestTheLeakQuotesALineOfTheSource(t *testing.T) { plantedSource(t) }

func TestAPlantedLeakIsFound(t *testing.T) {
	need.Soak(t)
	need.Linux(t)
	t.Setenv("HOPWIRE_BASE", buildLeaky(t))
	s := startOne(t, broker.Base)
	z := size{rounds: 10, shrink: 10, samples: 1}
	age(t, s, z)
	var aged []*quantity
	for _, v := range judge(s.brokers[0].samples, z) {
		if v.hasAged() {
			t.Log("found: ", v)
			aged = append(aged, v.quantity)
		}
	}
	for _, q := range []*quantity{otherHeap, openFiles} {
		if !slices.Contains(aged, q) {
			t.Errorf("the leak does not show in the %s", q.name)
		}
	}
}
