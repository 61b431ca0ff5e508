package network

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	root          = "../.."
	cataloguePage = root + "/test/network/scenarios.md"
	catalogueHead = `# Network scenarios

The behaviour of ActiveMQ's networks, from its documentation, articles and tests, and how each case
is tested in Hopwire. The .txt files are scripts that real brokers run in simulated time. The others
are Go tests, some of them in ` + "`make soak`" + ` only. *Seen* means that a running ActiveMQ did
it; *from source* means that it was read in ActiveMQ's code or tests.

Of %d scenarios, %d hold, %d differ on purpose, %d need a feature that is not supported ("later"),
and %d are open.

<!-- Generated from test/network/catalogue by: go test ./test/network -run Catalogue -rewrite -->

| number | scenario | tested in | result | ActiveMQ |
|---|---|---|---|---|
`
)

// catalogueRow matches the columns number, title, tests, result and ActiveMQ's behaviour.
var catalogueRow = regexp.MustCompile(
	`^(N\d{3})\t([^\t]+)\t([^\t]+)\t((holds|differs|later|open)[^\t]*)\t([^\t]+)\n$`)

func TestTheCatalogueNamesTestsThatExistAndIsItsPage(t *testing.T) {
	var rows, last string
	tests, lines, results := testsOfTheTree(t), catalogue(t), map[string]int{}
	for _, line := range lines {
		f := catalogueRow.FindStringSubmatch(line)
		if f == nil || f[1] == last || f[3] == "-" && f[5] == "holds" {
			t.Errorf("no row, a second one of its number, or one that holds untested: %q", line)
			continue
		}
		var links []string
		for name := range strings.FieldsSeq(strings.TrimPrefix(f[3], "-")) {
			if tests[name] == "" {
				t.Errorf("%s: there is no %s", f[1], name)
			}
			label := name
			if strings.HasPrefix(name, "Test") {
				label = filepath.Base(tests[name])
			}
			links = append(links, fmt.Sprintf("[%s](../../%s)", label, tests[name]))
		}
		last = f[1]
		results[f[5]]++
		rows += fmt.Sprintf("| %s | %s | %s | %s | %s |\n", f[1], f[2],
			strings.Join(slices.Compact(links), " "), f[4], f[6])
	}
	want := fmt.Sprintf(catalogueHead, len(lines), results["holds"], results["differs"],
		results["later"], results["open"]) + rows
	if flag.Lookup("rewrite").Value.String() == "true" {
		if err := os.WriteFile(cataloguePage, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, cataloguePage) != want {
		t.Error(cataloguePage + " is out of date: go test ./test/network -run Catalogue -rewrite")
	}
}

func catalogue(t *testing.T) (lines []string) {
	files, _ := filepath.Glob("catalogue/*.tsv")
	for _, file := range files {
		lines = slices.AppendSeq(lines, strings.Lines(read(t, file)))
	}
	slices.Sort(lines)
	return lines
}

// testsOfTheTree maps each script and test function to its file.
func testsOfTheTree(t *testing.T) map[string]string {
	files, function := map[string]string{}, regexp.MustCompile(`\nfunc (Test\w+)`)
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, "_test.go") {
			for _, f := range function.FindAllStringSubmatch(read(t, root+"/"+path), -1) {
				files[f[1]] = path
			}
		} else if name, isScript := strings.CutPrefix(path, "test/network/"); isScript {
			files[name] = path
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func read(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
