package script

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/address"
)

// line is one command: what has no value is a word, the rest options.
type line struct {
	place int // in its text, from 1
	cmd   string
	args  []arg
	xml   string // the lines below it that begin with <
}

// arg is a word, name=value, or name=(a value with blanks).
type arg struct {
	name, value string
	option      bool
	read        bool  // by the verb
	wrong       error // with its value
}

// parse takes a text apart. A transcript, from four dashes to the next empty line, is left out.
func parse(text string) ([]line, error) {
	var lines []line
	place, transcript := 0, false
	for t := range strings.SplitSeq(text, "\n") {
		place++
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
				return nil, fmt.Errorf("line %d: %w", place, err)
			}
			lines = append(lines, line{place: place, cmd: cmd, args: args})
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

// words gives all words.
func (l line) words() []string {
	var out []string
	for w := l.word(0); w != ""; w = l.word(len(out)) {
		out = append(out, w)
	}
	return out
}

// word gives the word of a number, from 0; "" when there are fewer.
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

// has reports whether a word is among the words.
func (l line) has(word string) bool {
	for i := range slices.Backward(l.args) {
		if a := &l.args[i]; !a.option && a.name == word {
			a.read = true
			return true
		}
	}
	return false
}

// as gives the word behind "as".
func (l line) as() string {
	for i := 1; i < len(l.args); i++ {
		if l.args[i-1].name == "as" {
			l.args[i-1].read, l.args[i].read = true, true
			return l.args[i].name
		}
	}
	return ""
}

// value reads an option; one that is wrong counts as absent, and is the line's mistake.
func value[T any](l line, name string, otherwise T, read func(string) (T, error)) T {
	for i := range l.args {
		if a := &l.args[i]; a.option && a.name == name {
			v, err := read(a.value)
			if a.read, a.wrong = true, err; err == nil {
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

// Bounds of what one line asks for; all of it is in memory.
const (
	messagesMost  = 1_000_000
	bodyMostBytes = 128 << 20
)

// amount reads a number from 0 to most.
func (l line) amount(name string, otherwise, most int) int {
	return value(l, name, otherwise, func(text string) (int, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 || n > most {
			return 0, fmt.Errorf("%q is not a number from 0 to %d", text, most)
		}
		return n, nil
	})
}

// time reads a span that is not negative.
func (l line) time(name string, otherwise time.Duration) time.Duration {
	return value(l, name, otherwise, func(text string) (time.Duration, error) {
		d, err := time.ParseDuration(text)
		if d < 0 {
			return 0, fmt.Errorf("%s must not be negative", text)
		}
		return d, err
	})
}

// rest gives the options that were not read yet.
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

// mistake tells of a value that is wrong, or of what the verb did not read.
func (l line) mistake() error {
	for _, a := range l.args {
		switch {
		case a.wrong != nil:
			return fmt.Errorf("%s: %w", a.name, a.wrong)
		case !a.read:
			return fmt.Errorf("%s is not an option of this command", a.name)
		}
	}
	return nil
}
