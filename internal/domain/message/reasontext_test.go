package message

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hopwire/test/kit/golden"
)

var update = flag.Bool("update", false, "rewrite docs/reference/reason-codes.md")

// reasonsOf reads the reason codes from their file.
func reasonsOf(t *testing.T) (list []Reason) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), "reason.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok {
			for _, v := range spec.Values {
				text, err := strconv.Unquote(v.(*ast.BasicLit).Value)
				if err != nil {
					t.Fatal(err)
				}
				list = append(list, Reason(text))
			}
		}
		return true
	})
	return list
}

func TestEveryReasonHasExactlyOneText(t *testing.T) {
	var explained []Reason
	for _, group := range ReasonGroups() {
		for _, text := range group.Texts {
			if text.Summary != "" {
				explained = append(explained, text.Reason)
			}
		}
	}
	declared := reasonsOf(t)
	slices.Sort(declared)
	slices.Sort(explained)
	if len(declared) < 40 || !slices.Equal(declared, explained) {
		t.Errorf("the reasons are\n%v\nand those with a text are\n%v", declared, explained)
	}
}

const reasonPageHead = `# Reason codes

<!-- Generated from reasontext*.go: go test ./internal/domain/message -update -->

A reason code says why a message is waiting, or why something was refused or discarded. The same
codes appear in 'hopwire explain', 'hopwire status', the [status JSON](status-json.md) and the log
('reason='). Codes do not change between versions.

'explain' shows the codes of messages that are waiting now. 'status' also shows a counter for each
code since the start, for the broker, each destination and each bridge. With '--all', a bridge's
line lists what it 'ignored', such as demand from beyond its TTL, which is normal. A dash below
means that no action is needed.
`

func TestTheReferenceOfReasonCodesIsCurrent(t *testing.T) {
	var page strings.Builder
	page.WriteString(golden.CodeSpans(reasonPageHead))
	sentence := func(clause string) string {
		if clause == "" {
			return "–"
		}
		return strings.ToUpper(clause[:1]) + clause[1:] + "."
	}
	for _, group := range ReasonGroups() {
		fmt.Fprintf(&page, "\n## %s\n\n| Code | Meaning | To fix |\n|---|---|---|\n", group.Title)
		for _, text := range group.Texts {
			fmt.Fprintf(&page, "| `%s` | %s | %s |\n", text.Reason,
				strings.TrimSpace(sentence(text.Summary)+" "+text.Details), sentence(text.Fix))
		}
	}
	golden.Page(t, "../../../docs/reference/reason-codes.md", page.String(), *update)
}
