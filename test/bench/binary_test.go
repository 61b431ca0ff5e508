package bench

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"

	"hopwire/test/interop/broker"
)

// initBytes is the most that the initialisation of all packages may allocate.
const initBytes = 1_900_000

// Most of an idle broker's resident memory is its binary. One reachable call of reflect's Method,
// or of MethodByName with a variable, makes the binary a tenth larger. text/template has one.
func TestTheLinkerDropsUnusedMethods(t *testing.T) {
	path, err := broker.Binary()
	if err != nil {
		t.Fatal(err)
	}
	binary, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	linked := func(name string) bool { return bytes.Contains(binary, []byte(name+"\x00")) }
	if used := "reflect.Value.Field"; !linked(used) {
		t.Fatalf("the binary does not name %s, so this test cannot tell what is linked", used)
	}
	if unused := "reflect.Value.TrySend"; linked(unused) {
		t.Errorf("%s is linked, though nothing should call it; to find the cause:\n"+
			"go build -ldflags=-dumpdep ./cmd/hopwire 2>&1 | grep -e '-> .*<ReflectMethod>'", unused)
	}
}

func TestPackageInitialisationStaysWithinItsBudget(t *testing.T) {
	path, err := broker.Binary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1", "GOMAXPROCS=2")
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, trace)
	}
	total := 0
	for _, m := range regexp.MustCompile(`(?m)^init .* (\d+) bytes`).FindAllSubmatch(trace, -1) {
		n, err := strconv.Atoi(string(m[1]))
		if err != nil {
			t.Fatal(err)
		}
		total += n
	}
	if total == 0 || total > initBytes {
		t.Errorf("initialisation allocates %d bytes, want 1 to %d; build large tables and regular"+
			" expressions with sync.OnceValue:\n%s", total, initBytes, trace)
	}
}
