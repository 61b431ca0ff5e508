package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// root is the repository's directory. Pages are named by their paths in it.
const root = "../.."

var (
	code        = regexp.MustCompile("(?s)```.*?```")
	link        = regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)\s]*))?\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	title       = regexp.MustCompile(`(?m)^# `)
	punctuation = regexp.MustCompile(`[^\w\- ]`)
	indexEntry  = regexp.MustCompile(`(?m)^\* \[[^]]+\]\(([^)]+)\): \S`)
	namedPage   = regexp.MustCompile(`(?:^|[^\w/]|\.\./)(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(path.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// prose returns a page without its fenced code.
func prose(t *testing.T, page string) string {
	t.Helper()
	return code.ReplaceAllString(read(t, page), "")
}

// files returns the repository's files below dir that have one of the extensions. It does not ask
// git, so that the tests also run in an unpacked archive of the sources.
func files(t *testing.T, dir string, extensions ...string) (found []string) {
	t.Helper()
	untracked := []string{".git", "bin", "out", "node_modules"}
	err := fs.WalkDir(os.DirFS(root), dir, func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(untracked, entry.Name()):
			return fs.SkipDir
		case slices.Contains(extensions, path.Ext(file)):
			found = append(found, file)
		}
		return nil
	})
	if err != nil || len(found) == 0 {
		t.Fatalf("no files %v in %s: %v", extensions, dir, err)
	}
	return found
}

// anchors returns the anchors of a page's headings, as GitHub derives them.
func anchors(t *testing.T, page string) (all []string) {
	t.Helper()
	for _, h := range heading.FindAllStringSubmatch(prose(t, page), -1) {
		words := punctuation.ReplaceAllString(strings.ToLower(h[1]), "")
		all = append(all, strings.ReplaceAll(words, " ", "-"))
	}
	return all
}

// checkTarget checks that target exists, and has the anchor if that is not empty.
func checkTarget(t *testing.T, source, target, anchor string) {
	t.Helper()
	if _, err := os.Stat(path.Join(root, target)); err != nil {
		t.Errorf("%s refers to %s, which does not exist", source, target)
	} else if anchor != "" && !slices.Contains(anchors(t, target), anchor) {
		t.Errorf("%s refers to %s#%s, which is no heading there", source, target, anchor)
	}
}

func TestEveryLinkHasATargetAndEveryTopLevelPageIsLinked(t *testing.T) {
	pages := files(t, ".", ".md")
	linked := map[string]bool{"README.md": true}
	for _, page := range pages {
		for _, l := range link.FindAllStringSubmatch(prose(t, page), -1) {
			file, anchor, target := l[1], l[2], page
			if strings.Contains(file, "://") {
				continue
			}
			if file != "" {
				target = path.Join(path.Dir(page), file)
				linked[target] = true
			}
			checkTarget(t, page, target, anchor)
		}
	}
	for _, page := range pages {
		if path.Dir(page) == "." && !linked[page] {
			t.Errorf("no page links to %s", page)
		}
	}
}

func TestTheIndexHasALineForEveryPage(t *testing.T) {
	const index = "docs/README.md"
	lines := map[string]int{}
	for _, entry := range indexEntry.FindAllStringSubmatch(prose(t, index), -1) {
		lines[path.Join("docs", entry[1])]++
	}
	for _, page := range files(t, "docs", ".md") {
		if page != index && lines[page] != 1 {
			t.Errorf("%s has %d lines for %s, want one: * [Title](path): subject", index,
				lines[page], page)
		}
	}
}

// Of two equal headings, a link reaches only the first.
func TestEveryPageHasOneTitleAndNoHeadingTwice(t *testing.T) {
	for _, page := range files(t, "docs", ".md") {
		if n := len(title.FindAllString(prose(t, page), -1)); n != 1 {
			t.Errorf("%s has %d titles", page, n)
		}
		all := anchors(t, page)
		for i, anchor := range all {
			if slices.Contains(all[:i], anchor) && path.Dir(page) != "docs/reference" {
				t.Errorf("%s has the heading #%s twice", page, anchor)
			}
		}
	}
}

// Error messages, comments and packaged files send their readers to the manual.
func TestEveryPageThatASourceNamesExists(t *testing.T) {
	sources := files(t, ".", ".go", ".yml", ".yaml", ".xml", ".sh", ".mk", ".service")
	named := 0
	for _, source := range append(sources, "Makefile", "Dockerfile", ".ci/run") {
		text := read(t, source)
		if !strings.Contains(text, "docs/") {
			continue
		}
		for _, name := range namedPage.FindAllStringSubmatch(text, -1) {
			named++
			checkTarget(t, source, name[1], name[2])
		}
	}
	if named == 0 {
		t.Error("found no name of a page in any source")
	}
}
