package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/test/kit/must"
)

// A command in a fix goes on for as long as its words are actions, flags or placeholders.
var advisedCommand = regexp.MustCompile(`hopwire((?: [a-z-]+)(?: (?:start|stop|add|remove|` +
	`recover|transfer|connections|jobs|-[-a-zA-Z=]+|[A-Z]+)\b|(?: --))*)`)

// textOf returns the value of a concatenation, with a placeholder for each part that varies.
func textOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.BinaryExpr:
		return textOf(e.X) + textOf(e.Y)
	}
	return "VALUE"
}

// The generated runs of package server check the fixes that they provoke. This test reads the
// source, and so also finds those that are hard to provoke.
func TestEachCommandInAFixPassesTheParser(t *testing.T) {
	var texts []string
	for _, group := range message.ReasonGroups() {
		for _, r := range group.Texts {
			texts = append(texts, r.Fix)
			for _, command := range r.Reason.Commands() {
				if !strings.Contains(r.Fix, command) {
					t.Errorf("the fix of %s lacks its command %q", r.Reason, command)
				}
			}
		}
	}
	for _, pattern := range []string{"manage/operate/*", "manage/history/lapse*", "broker/inspect/*",
		"broker/network/groups/explain*", "server/attention*", "server/explain*", "server/peers*"} {
		for _, path := range must.Get(filepath.Glob("../" + pattern + ".go"))(t) {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			file := must.Get(parser.ParseFile(token.NewFileSet(), path, nil, 0))(t)
			ast.Inspect(file, func(n ast.Node) bool {
				sum, isBinary := n.(*ast.BinaryExpr)
				if _, isLiteral := n.(*ast.BasicLit); isLiteral || (isBinary && sum.Op == token.ADD) {
					texts = append(texts, textOf(n.(ast.Expr)))
					return false
				}
				return true
			})
		}
	}
	checked := 0
	for _, text := range texts {
		for _, match := range advisedCommand.FindAllStringSubmatch(text, -1) {
			checked++
			if err := CheckSyntax(strings.Fields(match[1])); err != nil {
				t.Errorf("%q in %q: %v", match[0], text, err)
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d commands were found", checked)
	}
}
