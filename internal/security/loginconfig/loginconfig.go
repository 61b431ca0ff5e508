// Package loginconfig parses JAAS's login.config:
//
//	realm {
//	    module.Class flag option=value option="value";
//	};
//
// It accepts everything that the JDK accepts. It also accepts a byte order mark, single quotes and
// unquoted numbers, whose meaning is beyond doubt.
package loginconfig

import (
	"fmt"
	"slices"
	"strings"
)

// Flag says how the result of a login module affects the login.
type Flag uint8

// The control flags of JAAS.
const (
	Required   Flag = iota // must succeed; the next module runs in any case
	Requisite              // must succeed; a failure ends the login
	Sufficient             // a success ends the login, unless a required module has failed
	Optional               // counts only if no module is required or requisite
)

var flagNames = []string{"required", "requisite", "sufficient", "optional"}

// Module is one login module of a realm.
type Module struct {
	Line    int
	Class   string
	Flag    Flag
	Options map[string]string
}

// Realms maps the name of each entry to its modules.
type Realms map[string][]Module

// Error is a mistake in the file. It never quotes an option's value, which may be a password.
type Error struct {
	Line int
	Text string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Text) }

// Parse reads a file's text. properties are Java's system properties, for ${name} in the values of
// options. The error is an *Error.
func Parse(text string, properties map[string]string) (Realms, error) {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	p := &parser{scanner: scanner{rest: text, line: 1}, properties: properties}
	realms := Realms{}
	for p.advance(); p.token.kind != endOfFile && p.err == nil; {
		if _, twice := realms[p.token.text]; twice {
			p.fail("realm %q is defined twice", p.token.text)
		}
		name := p.text("the name of a realm")
		p.expect("{", "after the name of the realm")
		var modules []Module
		for !p.token.is("}") && p.err == nil {
			modules = append(modules, p.module())
		}
		p.expect("}", "after the modules")
		p.expect(";", "after }")
		realms[name] = modules
	}
	if p.err != nil {
		return nil, p.err
	}
	return realms, nil
}

// parser keeps the first error, so that its callers need not check each step.
type parser struct {
	scanner    scanner
	properties map[string]string
	token      token
	expanded   int // bytes that placeholders have produced
	err        *Error
}

// maxExpandedBytes limits the text that all placeholders of a file produce together.
const maxExpandedBytes = 1 << 20

func (p *parser) advance() {
	line := p.token.line
	if p.token = p.scanner.next(); p.token.kind == endOfFile {
		p.token.line = max(line, 1)
	}
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = &Error{Line: p.token.line, Text: fmt.Sprintf(format, args...)}
	}
}

func (p *parser) unexpected(want string) {
	switch {
	case p.token.kind == endOfFile:
		p.fail("expected %s, but the file ends", want)
	case p.token.is("#"):
		p.fail("expected %s (a comment begins with //, not with #)", want)
	default:
		p.fail("expected %s", want)
	}
}

func (p *parser) expect(symbol, where string) {
	if !p.token.is(symbol) {
		p.unexpected(symbol + " " + where)
	}
	p.advance()
}

func (p *parser) text(what string) string {
	t := p.token
	if t.kind != word && t.kind != quoted {
		p.unexpected(what)
	}
	p.advance()
	return t.text
}

func (p *parser) module() Module {
	m := Module{Line: p.token.line, Options: map[string]string{}}
	m.Class = p.text("the class of a login module, or }")
	flag := slices.Index(flagNames, strings.ToLower(p.token.text))
	if flag < 0 {
		p.unexpected("required, requisite, sufficient or optional after the class")
	}
	m.Flag = Flag(max(flag, 0))
	for p.advance(); !p.token.is(";") && p.err == nil; {
		key := p.text("an option or ; (put a value with punctuation in double quotes)")
		p.expect("=", "after the name of an option, or ; before the next module")
		m.Options[key] = p.expand(key, p.token.text)
		p.text("the value of the option")
	}
	p.advance()
	return m
}

// expand replaces ${name} and ${/}. It leaves ${{...}} and an unclosed ${ as they are.
func (p *parser) expand(option, value string) string {
	lower := strings.ToLower(option)
	isSecret := strings.Contains(lower, "password") || strings.Contains(lower, "secret")
	var out strings.Builder
	for rest := value; rest != "" && p.err == nil; {
		before, after, _ := strings.Cut(rest, "${")
		end := "}"
		if strings.HasPrefix(after, "{") {
			end = "}}"
		}
		name, after, closed := strings.Cut(after, end)
		if !closed {
			out.WriteString(rest)
			break
		}
		property, known := p.properties[name]
		switch {
		case end == "}}":
			property = "${" + name + end
		case name == "/":
			property = "/"
		case !known && isSecret && value != "${"+name+end: // the name may be a part of the secret
			p.fail("a ${...} in %.100s is not defined: pass it with -D", option)
		case !known:
			p.fail("${%.100s} is not defined: pass it with -D", name)
		}
		if p.expanded += len(property); p.expanded > maxExpandedBytes {
			p.fail("the placeholders produce more than %d bytes", maxExpandedBytes)
		}
		out.WriteString(before + property)
		rest = after
	}
	if value != "" && out.Len() == 0 {
		p.fail("the placeholder in the value of an option is empty")
	}
	return out.String()
}
