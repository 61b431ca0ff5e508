package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// failoverURL matches a client's URL with its options. A URL within static:(...) is that of one of
// Hopwire's bridges, which limit the handshake themselves.
var failoverURL = regexp.MustCompile(
	"(?:^|[^(])(failover:\\((?:tcp|ssl)://[^.)][^)]*\\)[^\\s`'\"]*)")

// expectSoTimeouts checks the URLs in a text, and returns their number.
func expectSoTimeouts(t *testing.T, where, text string, allowed ...string) int {
	t.Helper()
	matches := failoverURL.FindAllStringSubmatch(text, -1)
	for _, match := range matches {
		_, query, _ := strings.Cut(match[1], ")?")
		fits := func(ms string) bool {
			return slices.Contains(strings.Split(query, "&"), "nested.soTimeout="+ms)
		}
		if !slices.ContainsFunc(allowed, fits) {
			t.Errorf("%s: %s needs nested.soTimeout with one of %v", where, match[1], allowed)
		}
	}
	return len(matches)
}

// The shorter value suits only brokers with an offeredInactivityDuration, so a file must name that
// option or lead to the page that explains it.
func TestEveryDocumentedFailoverURLLeavesAFrozenBroker(t *testing.T) {
	found := 0
	for _, file := range files(t, ".", ".md", ".xml", ".sh", ".properties", ".java", ".tsx") {
		if strings.HasPrefix(file, "test/") || strings.Contains(file, "testdata/") {
			continue
		}
		text, allowed := read(t, file), []string{"91000"}
		if strings.Contains(text, "offeredInactivityDuration") || strings.Contains(text, "failover.md") {
			allowed = append(allowed, "7000")
		}
		found += expectSoTimeouts(t, file, text, allowed...)
	}
	if found < 10 {
		t.Errorf("found only %d URLs", found)
	}
}

func TestEveryGeneratedFailoverURLFitsTheKeepAlives(t *testing.T) {
	const hosts = "127.0.0.1,127.0.0.2,127.0.0.3"
	run := func(args ...string) string {
		return string(must.Get(broker.Command(t, args...).Output())(t))
	}
	check := func(dir, printed, want string) {
		t.Helper()
		if expectSoTimeouts(t, "the output for "+dir, printed, want) != 1 {
			t.Errorf("want one URL in:\n%s", printed)
		}
		for _, file := range must.Get(filepath.Glob(dir + "/applications/*"))(t) {
			text := string(must.Get(os.ReadFile(file))(t))
			expectSoTimeouts(t, file, text, want)
		}
	}
	var dir string
	for _, flags := range [][]string{
		{"--replicated"}, {"--replicated", "--hosts", hosts}, {"--mesh", "--hosts", hosts},
	} {
		dir = filepath.Join(t.TempDir(), "prod")
		check(dir, run(slices.Concat([]string{"init"}, flags, []string{dir})...), "7000")
	}

	shared := filepath.Join(dir, "shared/activemq.xml")
	original := string(must.Get(os.ReadFile(shared))(t))
	for i, c := range []struct{ option, want string }{
		{"wireFormat.offeredInactivityDuration=10000", "31000"},
		{"maximumConnections=1000", "91000"},
	} {
		edited := strings.Replace(original, "wireFormat.offeredInactivityDuration=2000", c.option, 1)
		must.OK(t, os.WriteFile(shared, []byte(edited), 0o600))
		check(dir, run("init", "--add", fmt.Sprint("127.0.0.", 4+i), dir), c.want)
	}
}
