package mutants

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim/check"
	"hopwire/internal/sim/script"
	"hopwire/internal/sim/swarm"
	"hopwire/test/need"
)

// hideSeeds is how many seeds a fault may hide for.
const hideSeeds = 20_000

// variable names the fault that is on.
const variable = "HOPWIRE_MUTANT"

// fault is a paragraph of faults.txt.
type fault struct{ name, file, right, wrong string }

func readFaults(t *testing.T) (all []fault) {
	text, err := os.ReadFile("faults.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] {
		lines := strings.Split(p, "\n")
		if len(lines) != 3 {
			t.Fatalf("faults.txt: not three lines:\n%s", p)
		}
		file, name, _ := strings.Cut(lines[0], ": ")
		all = append(all, fault{name, file, strings.TrimSpace(lines[1][1:]),
			strings.TrimSpace(lines[2][1:])})
	}
	return all
}

// plant gives a source with both forms: of a statement if the right one is a whole line, else of a
// condition.
func (f fault) plant(t *testing.T, source string) string {
	right := "\t" + f.right + "\n"
	both := fmt.Sprintf("\tif mutant == %q { %s } else { %s }\n", f.name, f.wrong, f.right)
	if !strings.Contains(source, right) {
		right = f.right
		both = fmt.Sprintf("(mutant == %q && (%s) || mutant != %[1]q && (%[3]s))", f.name, f.wrong, right)
	}
	if n := strings.Count(source, right); n != 1 {
		t.Errorf("%s has %q %d times; bring faults.txt up to date", f.file, f.right, n)
	}
	return strings.Replace(source, right, both, 1)
}

// build makes this test with all faults in it.
func build(t *testing.T, faults []fault) (binary string) {
	sources, dir := map[string]string{}, t.TempDir()
	for _, f := range faults {
		path := filepath.Join("..", "..", "internal", f.file)
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		sources[path] = f.plant(t, cmp.Or(sources[path], string(text)))
		sources[filepath.Join(filepath.Dir(path), "mutant.go")] = fmt.Sprintf(
			`package %s; import "os"; var mutant = os.Getenv(%q)`, filepath.Base(filepath.Dir(path)),
			variable)
	}
	write := func(name string, text []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replace := map[string]string{}
	for path, text := range sources {
		replace[path] = write(strconv.Itoa(len(replace)), []byte(text))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil || t.Failed() {
		t.Fatal("no overlay: ", err)
	}
	binary = filepath.Join(dir, "mutants.test")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-o", binary,
		"-overlay", write("overlay.json", overlay)).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return binary
}

func violations(seed uint64) []check.Violation {
	return swarm.Play(swarm.Draw(seed).Story(), script.Options{}).Violations
}

// TestMain prints, where a fault is on, the first seed that shows it, and as what.
func TestMain(m *testing.M) {
	if os.Getenv(variable) == "" {
		m.Run()
		return
	}
	debug.SetGCPercent(swarm.GCPercent)
	for seed := uint64(1); seed <= hideSeeds; seed++ {
		if found := violations(seed); len(found) > 0 {
			fmt.Printf("%d %q", seed, found[0].Kind)
			return
		}
	}
}

func TestTheSimulationFindsEachFault(t *testing.T) {
	need.Soak(t)
	faults := readFaults(t)
	binary := build(t, faults)
	for _, f := range faults {
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
		cmd := exec.CommandContext(ctx, binary)
		cmd.Env = append(os.Environ(), variable+"="+f.name)
		out, err := cmd.CombinedOutput()
		cancel()
		seed, kind := uint64(0), ""
		if n, _ := fmt.Sscanf(string(out), "%d %q", &seed, &kind); n < 2 {
			t.Errorf("%s: %d seeds do not show it (%v) %.300s", f.name, hideSeeds, err, out)
		} else if found := violations(seed); len(found) > 0 {
			t.Errorf("%s: seed %d fails without it, too: %s", f.name, seed, found[0])
		} else {
			fmt.Printf("| `%s` | %s | %d | %s |\n", f.file, f.name, seed, kind)
		}
	}
}
