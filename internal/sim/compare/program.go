package compare

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// Program is a list of steps; see the package comment.
type Program []string

// Parse reads the result of Program.String or an Outcome's Transcript.
func Parse(text string) (p Program) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line != "" {
			p = append(p, line)
		}
	}
	return p
}

func (p Program) String() string { return strings.Join(p, "\n") + "\n" }

// step is the words of one line. The first is its verb.
type step []string

func (s step) word(i int) string {
	if i >= len(s) {
		return ""
	}
	return s[i]
}

func (s step) has(flag string) bool { return slices.Contains(s[1:], flag) }

// option returns the value of name=value, or "".
func (s step) option(name string) string {
	for _, word := range s {
		if key, value, ok := strings.Cut(word, "="); ok && key == name {
			return value
		}
	}
	return ""
}

func (s step) number(name string, otherwise int) int {
	n, err := strconv.Atoi(s.option(name))
	if err != nil {
		return otherwise
	}
	return n
}

// duration parses a duration. Anything else is 0.
func duration(text string) time.Duration {
	d, _ := time.ParseDuration(text)
	return max(0, d)
}
