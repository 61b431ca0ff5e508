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
	cataloguePage = root + "/docs/scenarios.md"
	catalogueHead = `# Scenarios of networks

What networks of ActiveMQ are said and tested to do, by its documents, articles and tests, and how
each is tried here. Files in ` + "`test/network`" + ` are scripts with their transcripts, played by
real brokers in simulated time; the others are Go tests, some in ` + "`make soak`" + ` alone.
*Seen* is what a running ActiveMQ did; *from source* is read in its code or tests, and was not run.

Of %d scenarios %d hold, %d differ on purpose, %d need what comes later, and %d are open.

<!-- Made of test/network/catalogue by: go test ./test/network -run Catalogue -rewrite -->

| number | scenario | tested in | result | ActiveMQ |
|---|---|---|---|---|
`
)

// A row of the catalogue is number, title, tests, result and what ActiveMQ does.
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
			links = append(links, fmt.Sprintf("[%s](../%s)", filepath.Base(tests[name]), tests[name]))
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
		t.Error("docs/scenarios.md is out of date: go test ./test/network -run Catalogue -rewrite")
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

// testsOfTheTree gives the file of each script and test function.
func testsOfTheTree(t *testing.T) map[string]string {
	files, function := map[string]string{}, regexp.MustCompile(`\nfunc (Test\w+)`)
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
		if strings.HasSuffix(path, "_test.go") {
			for _, f := range function.FindAllStringSubmatch(read(t, root+"/"+path), -1) {
				files[f[1]] = path
			}
		} else if filepath.Dir(path) == "test/network" {
			files[d.Name()] = path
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
