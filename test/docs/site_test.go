package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// buildSite builds the site of a repository, and returns its directory and the script's output.
func buildSite(t *testing.T, repository string) (dir, output string, err error) {
	need.MdBook(t)
	dir = t.TempDir()
	text, err := exec.CommandContext(t.Context(), root+"/scripts/site.sh", dir, repository).
		CombinedOutput()
	return dir, string(text), err
}

func TestTheSiteHasASidebarAndASearchWithoutAServer(t *testing.T) {
	need.Slow(t)
	need.Chromium(t)
	console := need.Node(t)
	dir, output, err := buildSite(t, root)
	if err != nil {
		t.Fatalf("site.sh: %v\n%s", err, output)
	}
	browse := exec.CommandContext(t.Context(), "node", "test/site.js", dir,
		"Choosing a deployment", "stomp.py nack",
		"quorum lost", "split brain", "change password", "messages stuck") // an operator's words
	browse.Dir = console
	got, err := browse.CombinedOutput()
	const want = `sidebar: Choosing a deployment
stomp.py nack: Messages that fail #report-the-failure
quorum lost: Troubleshooting #quorum-lost
split brain: Troubleshooting #split-brain
change password: Maintaining a cluster #change-a-password
messages stuck: Troubleshooting #messages-are-stuck
`
	if err != nil || string(got) != want {
		t.Errorf("the browser ended with %v and printed\n%s\nwant\n%s", err, got, want)
	}
}

func TestABrokenLinkFailsTheBuildOfTheSite(t *testing.T) {
	need.Slow(t)
	for target, want := range map[string]string{
		"page.md#here":    "",
		"page.md#nowhere": "page.html#nowhere, which is no heading",
		"gone.md":         "page.md has a broken link",
	} {
		repository := t.TempDir()
		must.OK(t, os.Mkdir(filepath.Join(repository, "docs"), 0o700))
		for file, text := range map[string]string{
			"README.md":      "# Home\n\n[Index](docs/README.md)\n",
			"docs/README.md": "# Index\n\n## Part\n\n* [Page](../page.md): a page.\n",
			"page.md":        "# Page\n\n## Here\n\n[A link](" + target + ")\n",
		} {
			must.OK(t, os.WriteFile(filepath.Join(repository, file), []byte(text), 0o600))
		}
		_, output, err := buildSite(t, repository)
		if (err == nil) != (want == "") || !strings.Contains(output, want) {
			t.Errorf("a link to %s: site.sh ended with %v and printed %q, want %q", target, err, output,
				want)
		}
	}
}
