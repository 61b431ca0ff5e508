package unittests

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

const (
	resultsFile = "testdata/results.txt"
	page        = "../../../docs/contributing/activemq-tests.md"
)

// areas names the rows of the page's table, by the first word of a line in the results file.
var areas = map[string]string{"broker": "one broker", "network": "networks of brokers"}

// class is one line of the results file. A parameterised method counts once for each parameter set.
type class struct {
	area   string
	name   string   // without org.apache.activemq.
	passed int      // methods that pass on Hopwire
	unable int      // methods that could not run
	differ []string // methods that pass on ActiveMQ only
}

func (c class) String() string {
	counts := fmt.Sprintf("%s %s %d %d", c.area, c.name, c.passed, c.unable)
	return strings.Join(append([]string{counts}, c.differ...), " ")
}

func readResults(t *testing.T) (classes []class) {
	t.Helper()
	text, err := os.ReadFile(resultsFile)
	must.OK(t, err)
	for line := range strings.Lines(string(text)) {
		var c class
		_, err := fmt.Sscan(line, &c.area, &c.name, &c.passed, &c.unable)
		if err != nil || areas[c.area] == "" {
			t.Fatalf("%s: %q is not AREA CLASS PASSED UNABLE [METHOD ...]", resultsFile, line)
		}
		c.differ = strings.Fields(line)[4:]
		classes = append(classes, c)
	}
	return classes
}

// writeResult replaces the line of one class, so that an interrupted run keeps its results.
func writeResult(t *testing.T, result class) {
	t.Helper()
	var text strings.Builder
	for _, c := range readResults(t) {
		if c.name == result.name {
			c = result
		}
		fmt.Fprintln(&text, c)
	}
	must.OK(t, os.WriteFile(resultsFile, []byte(text.String()), 0o644))
}

func TestThePageHasTheSumsOfTheResultsAndNamesEachDifference(t *testing.T) {
	text, err := os.ReadFile(page)
	must.OK(t, err)
	type sums struct{ classes, passed, differ, unable int }
	rows := map[string]sums{}
	for _, c := range readResults(t) {
		for _, row := range []string{areas[c.area], "all"} {
			s := rows[row]
			rows[row] = sums{s.classes + 1, s.passed + c.passed, s.differ + len(c.differ),
				s.unable + c.unable}
		}
		short := c.name[strings.LastIndex(c.name, ".")+1:]
		if len(c.differ) > 0 && !strings.Contains(string(text), "`"+short+"`") {
			t.Errorf("%s does not say why `%s` differs", page, short)
		}
	}
	for row, s := range rows {
		want := fmt.Sprintf("| %s | %d | %d | %d | %d | %d |", row, s.classes, s.passed+s.differ,
			s.passed, s.differ, s.unable)
		if !strings.Contains(string(text), want) {
			t.Errorf("%s lacks the row\n%s", page, want)
		}
	}
}

func TestAMethodThatEndsItsJVMHasFailed(t *testing.T) {
	const lines = "begin a \npassed a \nbegin b \ninside b Queue.getMessageStore\nbegin c#2 \n"
	got, last := readOutcomes(bufio.NewScanner(strings.NewReader(lines)))
	want := []outcome{{"passed", "a", ""}, {"inside", "b", "Queue.getMessageStore"},
		{"failed", "c#2", "timed out, or ended the JVM"}}
	if last != "" || !slices.Equal(got, want) {
		t.Errorf("got %q and %q, want %q", got, last, want)
	}
}
