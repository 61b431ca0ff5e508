package mutants

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim/check"
	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/script"
	"hopwire/test/need"
)

// hideSeeds is how many seeds a fault may hide for.
const hideSeeds = 20_000

// variable names the fault that is on.
const variable = "HOPWIRE_MUTANT"

var update = flag.Bool("update", false, "rewrite docs/reference/planted-faults.md")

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
	return generate.Play(generate.Draw(seed).Script(), script.Options{}).Violations
}

// TestMain prints, where a fault is on, the first seed that shows it, and as what.
func TestMain(m *testing.M) {
	if os.Getenv(variable) == "" {
		m.Run()
		return
	}
	debug.SetGCPercent(generate.GCPercent)
	for seed := uint64(1); seed <= hideSeeds; seed++ {
		if found := violations(seed); len(found) > 0 {
			fmt.Printf("%d %q", seed, found[0].Kind)
			return
		}
	}
}

func TestEachFaultQuotesALineOfTheSource(t *testing.T) {
	for _, f := range readFaults(t) {
		text, err := os.ReadFile(filepath.Join("..", "..", "internal", f.file))
		if err != nil {
			t.Fatal(err)
		}
		f.plant(t, string(text))
	}
}

func TestTheSimulationFindsEachFault(t *testing.T) {
	need.Soak(t)
	faults := readFaults(t)
	binary := build(t, faults)
	rows := make([]string, len(faults))
	generate.Sweep(t.Context(), 0, uint64(len(faults)), func(i uint64) {
		t.Run(faults[i].name, func(t *testing.T) { rows[i] = faults[i].find(t, binary) })
	})
	fmt.Print(strings.Join(rows, ""))
	if *update && !slices.Contains(rows, "") {
		rewrite(t, strings.Join(rows, ""))
	}
}

// find gives the fault's row of the table.
func (f fault) find(t *testing.T, binary string) string {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary)
	cmd.Env = append(os.Environ(), variable+"="+f.name, "GOMAXPROCS=1")
	out, err := cmd.CombinedOutput()
	seed, kind := uint64(0), ""
	if n, _ := fmt.Sscanf(string(out), "%d %q", &seed, &kind); n < 2 {
		t.Fatalf("%d seeds do not show it (%v) %.300s", hideSeeds, err, out)
	}
	if found := violations(seed); len(found) > 0 {
		t.Fatalf("seed %d fails without it, too: %s", seed, found[0])
	}
	return fmt.Sprintf("| `%s` | %s | %d | %s |\n", f.file, f.name, seed, kind)
}

// rewrite puts rows into the table with which the page ends.
func rewrite(t *testing.T, rows string) {
	const page, rule = "../../docs/reference/planted-faults.md", "|---|---|---:|---|\n"
	text, err := os.ReadFile(page)
	head, _, found := strings.Cut(string(text), rule)
	if !found {
		t.Fatalf("%s has no table of faults (%v)", page, err)
	}
	if err := os.WriteFile(page, []byte(head+rule+rows), 0o600); err != nil {
		t.Fatal(err)
	}
}
