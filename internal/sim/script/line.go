package script

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/netio/address"
)

// line is one command. Its arguments are words, and options of the form name=value.
type line struct {
	lineNumber int // from 1
	cmd        string
	args       []arg
	xml        string // the following lines that begin with <
}

// arg is a word, name=value, or name=(a value with spaces).
type arg struct {
	name, value string
	option      bool
	read        bool  // the verb has used it
	err         error // set if its value is invalid
}

// parse splits a script into commands. It skips transcripts, which run from four dashes to the next
// empty line.
func parse(text string) ([]line, error) {
	var lines []line
	number, transcript := 0, false
	for t := range strings.SplitSeq(text, "\n") {
		number++
		t = strings.TrimSpace(t)
		transcript = t == "----" || transcript && t != ""
		switch last := len(lines) - 1; {
		case transcript || t == "" || t[0] == '#':
		case t[0] == '<' && last >= 0 &&
			(lines[last].cmd == "broker" || lines[last].cmd == "reconfigure"):
			lines[last].xml += "\n" + t
		default:
			cmd, rest, _ := strings.Cut(t, " ")
			args, err := parseArgs(rest)
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", number, err)
			}
			lines = append(lines, line{lineNumber: number, cmd: cmd, args: args})
		}
	}
	return lines, nil
}

func parseArgs(text string) ([]arg, error) {
	args := make([]arg, 0, strings.Count(text, " ")+1)
	for text = strings.TrimSpace(text); text != "" && text[0] != '#'; {
		word, rest, _ := strings.Cut(text, " ")
		var a arg
		a.name, a.value, a.option = strings.Cut(word, "=")
		if strings.HasPrefix(a.value, "(") {
			text = text[len(a.name)+1:]
			end := address.Closing(text)
			if end < 0 {
				return nil, fmt.Errorf("%s=( is not closed", a.name)
			}
			a.value, rest = text[1:end], text[end+1:]
		}
		args, text = append(args, a), strings.TrimSpace(rest)
	}
	return args, nil
}

// words returns all words.
func (l line) words() []string {
	var out []string
	for w := l.word(0); w != ""; w = l.word(len(out)) {
		out = append(out, w)
	}
	return out
}

// word returns the n-th word, counted from 0, or "" if there are fewer.
func (l line) word(n int) string {
	for i := range l.args {
		if a := &l.args[i]; !a.option {
			if n--; n < 0 {
				a.read = true
				return a.name
			}
		}
	}
	return ""
}

// has reports whether the line contains a word.
func (l line) has(word string) bool {
	for i := range slices.Backward(l.args) {
		if a := &l.args[i]; !a.option && a.name == word {
			a.read = true
			return true
		}
	}
	return false
}

// as returns the word after "as".
func (l line) as() string {
	for i := 1; i < len(l.args); i++ {
		if l.args[i-1].name == "as" {
			l.args[i-1].read, l.args[i].read = true, true
			return l.args[i].name
		}
	}
	return ""
}

// value parses an option. An invalid value counts as absent, and is later reported by line.err.
func value[T any](l line, name string, otherwise T, read func(string) (T, error)) T {
	for i := range l.args {
		if a := &l.args[i]; a.option && a.name == name {
			v, err := read(a.value)
			a.read, a.err = true, err
			if err == nil {
				return v
			}
		}
	}
	return otherwise
}

func (l line) option(name, otherwise string) string {
	return value(l, name, otherwise, func(text string) (string, error) { return text, nil })
}

func (l line) number(name string, otherwise int) int {
	return value(l, name, otherwise, func(text string) (int, error) {
		n, err := strconv.Atoi(text)
		if err != nil {
			return 0, fmt.Errorf("%q is not a number", text)
		}
		return n, nil
	})
}

// Limits for one line, because everything is held in memory.
const (
	maxMessages  = 1_000_000
	maxBodyBytes = 128 << 20
)

// amount parses a number from 0 to most.
func (l line) amount(name string, otherwise, most int) int {
	return value(l, name, otherwise, func(text string) (int, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 || n > most {
			return 0, fmt.Errorf("%q is not a number from 0 to %d", text, most)
		}
		return n, nil
	})
}

// time parses a non-negative duration.
func (l line) time(name string, otherwise time.Duration) time.Duration {
	return value(l, name, otherwise, func(text string) (time.Duration, error) {
		d, err := time.ParseDuration(text)
		if d < 0 {
			return 0, fmt.Errorf("%s must not be negative", text)
		}
		return d, err
	})
}

// rest returns the options that have not been read yet.
func (l line) rest() []arg {
	var out []arg
	for i := range l.args {
		if a := &l.args[i]; a.option && !a.read {
			a.read = true
			out = append(out, *a)
		}
	}
	return out
}

// err reports an invalid value, or an argument that the verb did not read.
func (l line) err() error {
	for _, a := range l.args {
		switch {
		case a.err != nil:
			return fmt.Errorf("%s: %w", a.name, a.err)
		case !a.read:
			return fmt.Errorf("%s is not an option of this command", a.name)
		}
	}
	return nil
}
