package startscript

import (
	"os"
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// truth is the result of a condition. The order makes min an "and", and max an "or".
type truth uint8

const (
	no truth = iota
	unknown
	yes
)

func (t truth) not() truth { return yes - t }

func truthOf(holds bool) truth {
	if holds {
		return yes
	}
	return no
}

// ifClause follows an if, elif or else. reached says whether all earlier conditions have failed.
func (s *shell) ifClause(c *syntax.IfClause, reached truth) {
	for ; c != nil && reached != no; c = c.Else {
		holds := s.runIf(reached, c.Cond...)
		s.runIf(min(reached, holds), c.Then...)
		reached = min(reached, holds.not())
	}
}

func (s *shell) caseClause(c *syntax.CaseClause) {
	word, reached := s.expand(c.Word), yes
	for _, item := range c.Items {
		holds := no
		for _, pattern := range item.Patterns {
			holds = max(holds, matches(word, s.expand(pattern)))
		}
		s.runIf(min(reached, holds), item.Stmts...)
		reached = min(reached, holds.not())
	}
}

// binary follows && and ||. The commands of a pipe run in shells of their own, and set nothing.
func (s *shell) binary(c *syntax.BinaryCmd) truth {
	if c.Op != syntax.AndStmt && c.Op != syntax.OrStmt {
		return unknown
	}
	first := s.runIf(yes, c.X)
	if c.Op == syntax.AndStmt {
		return min(first, s.runIf(first, c.Y))
	}
	return max(first, s.runIf(first.not(), c.Y))
}

// testExpression evaluates the inside of [[ ]].
func (s *shell) testExpression(expression syntax.TestExpr) truth {
	switch e := expression.(type) {
	case *syntax.Word:
		return s.test([]string{s.expand(e)})
	case *syntax.ParenTest:
		return s.testExpression(e.X)
	case *syntax.UnaryTest:
		if e.Op == syntax.TsNot {
			return s.testExpression(e.X).not()
		}
		if word, isWord := e.X.(*syntax.Word); isWord {
			return s.test([]string{e.Op.String(), s.expand(word)})
		}
	case *syntax.BinaryTest:
		left, isWord := e.X.(*syntax.Word)
		right, isAlsoWord := e.Y.(*syntax.Word)
		switch {
		case e.Op == syntax.AndTest:
			return min(s.testExpression(e.X), s.testExpression(e.Y))
		case e.Op == syntax.OrTest:
			return max(s.testExpression(e.X), s.testExpression(e.Y))
		case isWord && isAlsoWord && (e.Op == syntax.TsMatch || e.Op == syntax.TsMatchShort):
			return matches(s.expand(left), s.expand(right))
		case isWord && isAlsoWord && e.Op == syntax.TsNoMatch:
			return matches(s.expand(left), s.expand(right)).not()
		}
	}
	return unknown
}

// test evaluates the arguments of the test command.
func (s *shell) test(args []string) truth {
	switch {
	case len(args) == 0:
		return no
	case len(args) == 1:
		return nonEmpty(args[0])
	case len(args) == 2 && args[0] == "-n":
		return nonEmpty(args[1])
	case len(args) == 2 && args[0] == "-z":
		return nonEmpty(args[1]).not()
	case args[0] == "!":
		return s.test(args[1:]).not()
	case slices.ContainsFunc(args, isUnknown):
		return unknown
	case len(args) == 2 && slices.Contains([]string{"-e", "-f", "-r", "-d", "-s"}, args[0]):
		if s.in.ReadRemote != nil && args[0] == "-d" {
			return unknown
		}
		if s.in.ReadRemote != nil {
			return truthOf(s.in.exists(args[1]))
		}
		info, err := os.Stat(args[1])
		if os.IsPermission(err) { // ActiveMQ's user may be able to see it
			return unknown
		}
		return truthOf(err == nil && (args[0] != "-d" || info.IsDir()) &&
			(args[0] != "-f" || !info.IsDir()))
	case len(args) == 3 && slices.Contains([]string{"=", "==", "!="}, args[1]):
		return truthOf((args[0] == args[2]) == (args[1] != "!="))
	}
	return unknown
}

func nonEmpty(value string) truth {
	if strings.HasPrefix(strings.TrimSpace(value), unknownMark) {
		return unknown
	}
	return truthOf(value != "")
}

func matches(word, pattern string) truth {
	// With this, a star also matches a slash, as it does in the shell.
	flat := strings.NewReplacer("/", "\x01").Replace
	matched, err := path.Match(flat(pattern), flat(word))
	if pattern != "*" && (err != nil || isUnknown(word+pattern)) {
		return unknown
	}
	return truthOf(matched)
}
