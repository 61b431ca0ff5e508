package mutants

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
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
	"hopwire/test/kit/need"
)

// hideSeeds is how many seeds a fault may hide for.
const hideSeeds = 20_000

// variable names the fault that is on.
const variable = "HOPWIRE_MUTANT"

var update = flag.Bool("update", false, "rewrite planted-faults.md")

// fault is a paragraph of faults.txt.
type fault struct {
	name, file, right, wrong string

	pkg  string // the directory, relative to test/, whose test must find it
	test string // with its subtest, if any; "" for the seeds of the simulation
}

// thisPackage is the pkg of a fault that names no test.
const thisPackage = "mutants"

func readFaults(t *testing.T) (all []fault) {
	text, err := os.ReadFile("faults.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] {
		lines := strings.Split(p, "\n")
		if len(lines) != 3 && len(lines) != 4 {
			t.Fatalf("faults.txt: not three or four lines:\n%s", p)
		}
		f := fault{right: strings.TrimSpace(lines[1][1:]), wrong: strings.TrimSpace(lines[2][1:]),
			pkg: thisPackage}
		f.file, f.name, _ = strings.Cut(lines[0], ": ")
		if len(lines) == 4 {
			if _, err := fmt.Sscanf(lines[3], "! %s %s", &f.pkg, &f.test); err != nil {
				t.Fatalf("faults.txt: %q is not \"! PACKAGE TEST\": %v", lines[3], err)
			}
		}
		all = append(all, f)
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

// build makes the test binary of each package that a fault needs, with all faults in it.
func build(t *testing.T, faults []fault) (binaries map[string]string) {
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
	binaries = map[string]string{}
	for _, f := range faults {
		binaries[f.pkg] = filepath.Join(dir, filepath.Base(f.pkg)+".test")
	}
	for _, pkg := range slices.Sorted(maps.Keys(binaries)) {
		if out, err := exec.Command("go", "test", "-c", "-vet=off", "-o", binaries[pkg],
			"-overlay", write("overlay.json", overlay), "../"+pkg).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	return binaries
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

func TestEachFaultIsFound(t *testing.T) {
	need.Soak(t)
	faults := need.Sample(readFaults(t), 8)
	binaries := build(t, faults)
	rows := make([]string, len(faults))
	generate.Sweep(t.Context(), 0, uint64(len(faults)), func(i uint64) {
		f := faults[i]
		t.Run(f.name, func(t *testing.T) {
			find := f.findBySeed
			if f.test != "" {
				find = f.findByTest
			}
			rows[i] = fmt.Sprintf("| `%s` | %s | %s |\n", f.file, f.name, find(t, binaries[f.pkg]))
		})
	})
	fmt.Print(strings.Join(rows, ""))
	if *update && !need.ShortSoak() && !slices.Contains(rows, "") {
		rewrite(t, strings.Join(rows, ""))
	}
}

// run runs a test binary in the directory of the fault's package. on names a fault, or is "".
func (f fault) run(t *testing.T, binary, on string, args ...string) (out []byte, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir = filepath.Join("..", f.pkg)
	// The named test must find the fault with its ordinary seeds, and not with those of a soak.
	cmd.Env = append(os.Environ(), variable+"="+on, "GOMAXPROCS=1", "HOPWIRE_SOAK=")
	return cmd.CombinedOutput()
}

// findByTest sees that the named test fails with the fault and passes without it.
func (f fault) findByTest(t *testing.T, binary string) (foundBy string) {
	only := "-test.run=^" + strings.ReplaceAll(f.test, "/", "$/^") + "$"
	out, err := f.run(t, binary, f.name, only, "-test.failfast")
	if !strings.Contains(string(out), "--- FAIL") {
		t.Fatalf("%s does not show it (%v) %.300s", f.test, err, out)
	}
	if out, err := f.run(t, binary, "", only); err != nil {
		t.Fatalf("%s fails without it, too: %.300s", f.test, out)
	}
	return fmt.Sprintf("`%s`: `%s`", filepath.ToSlash(filepath.Join("test", f.pkg)), f.test)
}

// findBySeed returns the first seed that fails with the fault, which must pass without it.
func (f fault) findBySeed(t *testing.T, binary string) (foundBy string) {
	out, err := f.run(t, binary, f.name)
	seed, kind := uint64(0), ""
	if n, _ := fmt.Sscanf(string(out), "%d %q", &seed, &kind); n < 2 {
		t.Fatalf("%d seeds do not show it (%v) %.300s", hideSeeds, err, out)
	}
	if found := violations(seed); len(found) > 0 {
		t.Fatalf("seed %d fails without it, too: %s", seed, found[0])
	}
	return fmt.Sprintf("seed %d: %s", seed, kind)
}

// rewrite puts rows into the table with which the page ends.
func rewrite(t *testing.T, rows string) {
	const page, rule = "planted-faults.md", "|---|---|---|\n"
	text, err := os.ReadFile(page)
	head, _, found := strings.Cut(string(text), rule)
	if !found {
		t.Fatalf("%s has no table of faults (%v)", page, err)
	}
	if err := os.WriteFile(page, []byte(head+rule+rows), 0o600); err != nil {
		t.Fatal(err)
	}
}
