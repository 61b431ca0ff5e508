// Package finding holds the findings of the configuration reader: problems, which stop the start,
// and notices, which do not. Each has a position, a description and a fix.
//
// Texts are sentence fragments on one line, without a final stop, so that callers can lay them out.
package finding

import (
	"fmt"
	"strings"
)

// Pos is a position in a file. Lines and columns count from 1, columns in characters. Line 0 means
// the file as a whole.
type Pos struct {
	File      string
	Line, Col int
}

// String returns file:line:col, or the file alone if there is no line.
func (p Pos) String() string {
	if p.Line == 0 {
		return p.File
	}
	return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Col)
}

// Kind says how a notice affects the start of a broker.
type Kind uint8

// The kinds of notices.
const (
	// NotSupported is a known setting that is ignored. It is listed at start.
	NotSupported Kind = iota
	// Warning is a setting that probably does not do what its author wanted.
	Warning
	// Restricting is a setting that would restrict access and is not enforced. A broker does not
	// start with it, except with --ignore-security.
	Restricting
	// UnknownPlugin is a Java plugin, which may be what keeps the broker safe. A broker does not
	// start with it, except with --ignore-unknown-plugins.
	UnknownPlugin
)

// String returns the label of a notice in reports.
func (k Kind) String() string {
	return [...]string{"ignored", "warning", "not enforced", "unknown plugin"}[k]
}

// Impact says how much a notice matters to someone who replaces ActiveMQ with Hopwire.
type Impact uint8

// The impacts, from the least to the most serious.
const (
	// Harmless is an entry that nobody will miss, such as JVM tuning or a stock shutdown hook.
	Harmless Impact = iota
	// Risk is something that works and is probably a mistake.
	Risk
	// Differs is behaviour that differs from ActiveMQ's.
	Differs
	// Unserved is a feature that users or clients will miss, such as an XMPP listener.
	Unserved
)

// String returns the impact as one lower-case word.
func (i Impact) String() string {
	return [...]string{"harmless", "risk", "differs", "unserved"}[i]
}

// Notice is something to know about a configuration that can be used. Consequence and Fix may be
// empty only if the Impact is Harmless.
type Notice struct {
	Pos         Pos
	Kind        Kind
	Impact      Impact
	Text        string // what was found
	Consequence string // what happens because of it
	Fix         string // what to do about it
	// StrictOnly marks a Risk or an Unserved feature that changes the exit code of hopwire check only
	// with --production --strict; see Log.Caution.
	StrictOnly bool
}

// Message returns text, consequence and fix on one line.
func (n Notice) Message() string { return message(n.Text, n.Consequence, n.Fix) }

// String returns the position, the kind and the Message.
func (n Notice) String() string { return fmt.Sprintf("%s: %s: %s", n.Pos, n.Kind, n.Message()) }

func message(text, consequence, fix string) string {
	if consequence != "" {
		text += ": " + consequence
	}
	if fix != "" {
		text += "; " + fix
	}
	return text
}

// Problem is a mistake that keeps a configuration from being used.
type Problem struct {
	Pos  Pos
	Text string // what is wrong
	Fix  string // what to do about it
}

// Error returns position, text and fix on one line.
func (p Problem) Error() string { return p.Pos.String() + ": " + message(p.Text, "", p.Fix) }

// Problems are all the mistakes of one configuration, in file order.
type Problems []Problem

// Error returns a line for each problem.
func (p Problems) Error() string {
	lines := make([]string, len(p))
	for i := range p {
		lines[i] = p[i].Error()
	}
	return strings.Join(lines, "\n")
}

// Unwrap returns each problem.
func (p Problems) Unwrap() []error {
	all := make([]error, len(p))
	for i := range p {
		all[i] = p[i]
	}
	return all
}
