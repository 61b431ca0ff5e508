package cli

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestHelpAndVersionAreFoundWhereTheyAreLookedFor(t *testing.T) {
	t.Parallel()
	expect(t, exitDone, `^hopwire \d+\.\d+\.\d+ `, "--version")
	expect(t, exitDone, `^hopwire \d+\.\d+\.\d+ `, "version")
	expect(t, exitDone, `^Usage: hopwire <command>`)
	expect(t, exitDone, `^Usage: hopwire <command>`, "help")
	expect(t, exitDone, `^Usage: hopwire consumer`, "help", "consumer")
	expect(t, exitDone, `^Usage: hopwire explain`, "help", "explain")
	expect(t, exitUsage, `unknown command nonsense; hopwire help lists the commands`, "help",
		"nonsense")
	expect(t, exitUsage, `help must be the first argument`, "--", "help")
	expect(t, exitUsage, `unknown flag --colour; see hopwire help stop`, "stop", "--colour")
}

func TestACommandIsParsedWithoutBuildingTheOthers(t *testing.T) {
	t.Parallel()
	whole, err := newParser(&grammar{})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(verbs(whole), "removejob", "--help") {
		parser, err := newParser(&grammar{}, onlyCommand(name))
		if err != nil {
			t.Fatal(err)
		}
		want := []string{name}
		if !slices.Contains(verbs(whole), name) {
			want = verbs(whole)
		}
		if got := verbs(parser); !slices.Equal(got, want) {
			t.Errorf("the model for %s has the commands %v, want %v", name, got, want)
		}
	}
}

func TestEveryCommandCanBeRun(t *testing.T) {
	t.Parallel()
	parser, err := newParser(&grammar{})
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range parser.Model.Children {
		if runnerOf(node) == nil {
			t.Errorf("hopwire %s has no Run method of the right type", node.Name)
		}
	}
}

func BenchmarkACommandLine(b *testing.B) {
	for b.Loop() {
		if code := Main([]string{"version"}, nil, io.Discard, io.Discard); code != exitDone {
			b.Fatalf("exit code %d", code)
		}
	}
}

// ourWords are kong's placeholders for values that have no name of their own.
var ourWords = regexp.MustCompile(`\b(INT|STRING|UINT|DURATION|FLOAT)\d*\b`)

func TestHelpNamesWhatValuesAre(t *testing.T) {
	t.Parallel()
	for _, verb := range []string{
		"start", "init", "demo", "status", "explain", "stop", "transactions", "producer", "consumer",
		"browse",
	} {
		out, code := play(t, "help", verb)
		if code != exitDone {
			t.Errorf("help %s: exit %d\n%s", verb, code, out)
		}
		if w := ourWords.FindString(out); w != "" {
			t.Errorf("help %s has a value called %s\n%s", verb, w, out)
		}
	}
	for verb, wants := range map[string][]string{
		"producer": {"--msgTTL=MS", "--persistent=false", "--sleep=MS", "--amqurl"},
		"consumer": {"--sleep=MS", "500ms", "Exit codes:", "It keeps messages", "--amqurl"},
		"explain":  {"<destination>", "topic://NAME"},
		"browse":   {"--brokerUrl", "A.>", "--destination"},
		"start":    {"PropertyPlaceholderConfigurer", "5.18 and later"},
	} {
		out, _ := play(t, "help", verb)
		flat := strings.Join(strings.Fields(out), " ")
		for _, want := range wants {
			if !strings.Contains(flat, want) {
				t.Errorf("help %s does not say %q\n%s", verb, want, out)
			}
		}
	}
}

// An unset shell variable gives an empty name.
func TestAnEmptyNameIsNoDestination(t *testing.T) {
	t.Parallel()
	for _, verb := range []string{"producer", "consumer", "browse", "explain", "purge"} {
		expect(t, exitUsage, `^hopwire: the destination name is empty\n`, verb, "")
		if verb != "explain" && verb != "purge" {
			expect(t, exitUsage, `^hopwire: the destination name is empty\n`, verb, "--destination", " ")
		}
	}
}
