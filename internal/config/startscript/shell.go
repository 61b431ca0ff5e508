package startscript

import (
	"errors"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"hopwire/internal/config/finding"
)

// Limits on an env file and the files that it includes.
const (
	maxFiles = 16
	// maxExpandedBytes limits the sum of the values of all variables that are used.
	maxExpandedBytes = 4 << 20
)

// unknownMark encloses an index of shell.unknowns in a value. Unicode never assigns it.
const unknownMark = "\uFFFF"

// shell follows the statements of an env file. It runs no command: what depends on one becomes an
// unknown part of a variable's value.
type shell struct {
	in        Installation
	lookupEnv LookupEnv
	log       *finding.Log
	preset    map[string]string // the variables of the start script
	assigned  map[string]string
	exported  map[string]bool
	exportAll bool                   // set -a
	origins   map[string]finding.Pos // the first assignment that had a word
	unknowns  []finding.Pos
	notUTF8   []finding.Pos // see Java.NotUTF8
	functions map[string]*syntax.Stmt

	at       finding.Pos // the current statement
	doubtful bool        // it is not known whether the current statement runs
	returned bool        // the current file has ended with return
	files    int
	expanded int
}

func newShell(in Installation, lookupEnv LookupEnv, log *finding.Log) *shell {
	s := &shell{in: in, lookupEnv: lookupEnv, log: log, preset: maps.Clone(in.Directories),
		assigned: map[string]string{}, exported: map[string]bool{},
		origins: map[string]finding.Pos{}, functions: map[string]*syntax.Stmt{}}
	if instance := in.DebianInstance(); instance != "" {
		s.preset["INSTANCE"] = instance
	}
	return s
}

// include reads a file, as the shell's dot command does.
func (s *shell) include(path string) {
	unread := func(at finding.Pos, why string) {
		s.log.Unserved(at, "cannot read ActiveMQ's env file: %s", why).
			So("its Java options, directories and variables do not apply").
			Fix("correct the file or its permissions, or set them in Hopwire's environment")
	}
	if s.files++; s.files > maxFiles {
		unread(s.at, "it includes more than "+strconv.Itoa(maxFiles)+" files")
		return
	}
	text, err := s.in.readText(path)
	if err != nil {
		unread(finding.Pos{File: path}, err.Error())
		return
	}
	text = strings.ToValidUTF8(text, invalidMark) // the parser refuses them even in a comment
	file, err := syntax.NewParser().Parse(strings.NewReader(text), path)
	if err != nil { // its text is not shown, because it may quote a secret
		e, _ := errors.AsType[syntax.ParseError](err)
		unread(finding.Pos{File: path, Line: int(e.Pos.Line()), Col: 1}, "it has a syntax error")
		return
	}
	from := s.at
	s.at.File = path
	s.run(file.Stmts)
	s.at, s.returned = from, false
}

// run follows statements, and returns the status of the last.
func (s *shell) run(statements []*syntax.Stmt) truth {
	status := yes
	for _, stmt := range statements {
		if s.returned {
			break
		}
		s.at.Line, s.at.Col = int(stmt.Pos().Line()), int(stmt.Pos().Col())
		status = s.command(stmt.Cmd)
		if stmt.Negated {
			status = status.not()
		}
	}
	return status
}

// runIf follows statements that run if a condition holds.
func (s *shell) runIf(condition truth, statements ...*syntax.Stmt) truth {
	if condition == no {
		return no
	}
	before := s.doubtful
	s.doubtful = before || condition == unknown
	status := s.run(statements)
	s.doubtful = before
	return status
}

func (s *shell) command(command syntax.Command) truth {
	switch c := command.(type) {
	case *syntax.CallExpr:
		return s.call(c)
	case *syntax.DeclClause:
		s.declare(c)
		return yes
	case *syntax.Block:
		return s.run(c.Stmts)
	case *syntax.IfClause:
		s.ifClause(c, yes)
	case *syntax.CaseClause:
		s.caseClause(c)
	case *syntax.BinaryCmd:
		return s.binary(c)
	case *syntax.TestClause:
		return s.testExpression(c.X)
	case *syntax.ForClause:
		if each, isList := c.Loop.(*syntax.WordIter); isList {
			s.assigned[each.Name.Value] = s.unknown()
		}
		s.runIf(unknown, c.Do...)
	case *syntax.WhileClause:
		s.runIf(unknown, c.Do...)
	case *syntax.FuncDecl:
		if c.Name != nil {
			s.functions[c.Name.Value] = c.Body
		}
	}
	return unknown
}

// call follows a simple command. Assignments before a command's name apply to that command only.
func (s *shell) call(c *syntax.CallExpr) truth {
	if len(c.Args) == 0 {
		for _, a := range c.Assigns {
			s.assign(a)
		}
		return yes
	}
	args := make([]string, len(c.Args)-1)
	for i := range args {
		args[i] = s.expand(c.Args[i+1])
	}
	switch name := s.expand(c.Args[0]); name {
	case "[":
		return s.test(args[:max(0, len(args)-1)])
	case "test":
		return s.test(args)
	case "true", ":":
		return yes
	case "false":
		return no
	case "return":
		s.returned = !s.doubtful
	case "set":
		s.exportAll = !slices.Contains(args, "+a") &&
			(s.exportAll || slices.Contains(args, "-a") || slices.Contains(args, "allexport"))
	case "unset":
		for _, variable := range args {
			s.set(variable, "")
		}
	case ".", "source", "eval":
		s.source(name, args)
	default:
		if body := s.functions[name]; body != nil {
			delete(s.functions, name) // one call is followed, which also ends a recursion
			s.runIf(unknown, body)
		}
	}
	return unknown
}

// source follows a command that runs further statements.
func (s *shell) source(command string, args []string) {
	if command != "eval" && len(args) > 0 && !s.doubtful && !isUnknown(args[0]) {
		s.include(args[0])
		return
	}
	s.log.Notice(s.at, finding.Warning, finding.Differs, "the statements that %q runs here depend "+
		"on a command, and Hopwire runs none", command).So("whatever they set does not apply").
		Fix("set it in Hopwire's environment")
}

// declare follows export, readonly and the like.
func (s *shell) declare(c *syntax.DeclClause) {
	exports := c.Variant.Value == "export"
	for _, a := range c.Args {
		if a.Name == nil { // a flag, or a quoted NAME=value
			word := s.expand(a.Value)
			name, value, isAssignment := strings.Cut(word, "=")
			if isAssignment {
				s.set(name, value)
				s.exported[name] = s.exported[name] || exports
			}
			exports = exports || word == "-x"
			continue
		}
		if !a.Naked {
			s.assign(a)
		}
		s.exported[a.Name.Value] = s.exported[a.Name.Value] || exports
	}
}

func (s *shell) assign(a *syntax.Assign) {
	if a.Array != nil || a.Index != nil {
		s.set(a.Name.Value, s.unknown())
		return
	}
	value := s.expand(a.Value)
	if a.Append {
		value = s.Get(a.Name.Value).Str + value
	}
	s.set(a.Name.Value, value)
}

func (s *shell) set(name, value string) {
	if before := s.Get(name).Str; s.doubtful && value != before {
		value = before + " " + s.unknown()
	}
	if _, inherited := s.lookupEnv(name); inherited || s.exportAll {
		s.exported[name] = true
	}
	s.assigned[name] = value
	for _, word := range words(value) {
		if _, seen := s.origins[word]; !seen {
			s.origins[word] = s.at
		}
	}
}

// expand returns the value of a word, in which the output of a command is unknown.
func (s *shell) expand(word *syntax.Word) string {
	value, err := expand.AssignValue(&expand.Config{Env: s,
		CmdSubst: func(w io.Writer, _ *syntax.CmdSubst) error {
			_, err := io.WriteString(w, s.unknown())
			return err
		},
		ProcSubst: func(*syntax.ProcSubst) (string, error) { return s.unknown(), nil }}, word)
	if err != nil {
		return s.unknown()
	}
	if strings.Contains(value, invalidMark) {
		s.notUTF8 = append(s.notUTF8, s.at)
		return strings.ReplaceAll(value, invalidMark, s.unknown())
	}
	return value
}

// invalidMark stands for bytes that are not UTF-8. Unicode reserves it for such use in a program.
const invalidMark = "\ufdd0"

// unknown returns a text that stands for what the current statement gets from a command.
func (s *shell) unknown() string {
	s.unknowns = append(s.unknowns, s.at)
	return unknownMark + strconv.Itoa(len(s.unknowns)-1) + unknownMark
}

func isUnknown(value string) bool { return strings.Contains(value, unknownMark) }

// cutUnknown returns the part of a value before the first unknown one, and the line of that.
func (s *shell) cutUnknown(value string) (known string, at finding.Pos, found bool) {
	known, rest, found := strings.Cut(value, unknownMark)
	if !found || len(s.unknowns) == 0 {
		return value, at, false
	}
	digits, _, _ := strings.Cut(rest, unknownMark)
	i, _ := strconv.Atoi(digits) // an expansion may have cut it short
	return known, s.unknowns[min(max(i, 0), len(s.unknowns)-1)], true
}

// Get implements expand.Environ.
func (s *shell) Get(name string) expand.Variable {
	value, set := s.assigned[name]
	if !set {
		value, set = s.preset[name]
	}
	if !set {
		value, set = s.lookupEnv(name)
	}
	// The shell sets these itself.
	if !set && slices.Contains([]string{"0", "1", "$", "?", "HOSTNAME", "BASH_SOURCE"}, name) {
		value, set = s.unknown(), true
	}
	if !set {
		return expand.Variable{}
	}
	if s.expanded += len(value); s.expanded > maxExpandedBytes {
		value = s.unknown()
	}
	return expand.Variable{Set: true, Kind: expand.String, Str: value}
}

// Set implements expand.WriteEnviron, for ${NAME:=value}.
func (s *shell) Set(name string, v expand.Variable) error {
	s.set(name, v.Str)
	return nil
}

// Each implements expand.Environ. Only ${!PREFIX*} uses it, which finds nothing here.
func (*shell) Each(func(string, expand.Variable) bool) {}
