package generate

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/sim/check"
	"hopwire/internal/sim/script"
)

// maxTries limits how many scripts are played to shrink one.
const maxTries = 4000

// shrinker holds the shortest script so far that shows a violation.
type shrinker struct {
	lines Script
	shows func(Script) (played Script, ok bool)
	// keepNetwork means that the violation concerns this particular network. It would be trivial in
	// one with fewer brokers or links.
	keepNetwork bool
	roams       bool // the script has "guarantees roaming"
}

// Shrink returns a short script that shows a violation of the same kind and reason as v. It removes
// commands, then options, and reduces numbers and rounds times, until nothing more can go or ctx
// ends.
func Shrink(ctx context.Context, lines Script, v check.Violation, o script.Options) Script {
	tries := 0
	s := shrinker{lines: lines, keepNetwork: v.Kind == check.NoRoute || v.Kind == check.Stranded}
	s.roams = slices.ContainsFunc(lines, func(command string) bool {
		return strings.HasPrefix(command, "guarantees roaming")
	})
	s.keepNetwork = s.keepNetwork || s.roams // no client can roam between brokers without links
	s.shows = func(lines Script) (Script, bool) {
		if tries++; tries > maxTries || ctx.Err() != nil {
			return nil, false
		}
		out := Play(lines, o)
		return out.played, slices.ContainsFunc(out.Violations, func(x check.Violation) bool {
			return x.Kind == v.Kind && x.Reason == v.Reason
		})
	}
	for before := Script(nil); !slices.Equal(before, s.lines); {
		before = s.lines
		for size := len(s.lines) / 2; size > 0; size /= 2 {
			s.dropCommands(size)
		}
		for i := 0; i < len(s.lines); i++ {
			s.simplify(i)
		}
	}
	return s.lines
}

// try adopts a script if it still shows the violation.
func (s *shrinker) try(lines Script) bool {
	lines = joinRuns(lines)
	played, ok := s.shows(lines)
	if ok && len(played) < len(lines) {
		return s.try(played)
	}
	if ok {
		s.lines = lines
	}
	return ok
}

// isFixed reports whether a command must stay unchanged.
func (s *shrinker) isFixed(command string) bool {
	verb, _, _ := strings.Cut(command, " ")
	return verb == "guarantees" || verb == "settle" ||
		s.keepNetwork && (verb == "broker" || verb == "link") || strings.Contains(command, " file=")
}

// dropCommands tries to remove each run of size commands. The remaining commands keep their times.
func (s *shrinker) dropCommands(size int) {
	for end := len(s.lines); end > 0; end = min(end-size, len(s.lines)) {
		from := max(0, end-size)
		left := slices.DeleteFunc(slices.Clone(s.lines[from:end]), func(command string) bool {
			_, runs := runOf(command)
			return !runs && !s.isFixed(command)
		})
		if len(left) < end-from {
			s.try(slices.Concat(s.lines[:from], left, s.lines[end:]))
		}
	}
}

// simplify replaces command i by simpler ones as long as the violation remains.
func (s *shrinker) simplify(i int) {
	for again := true; again && i < len(s.lines) && !s.isFixed(s.lines[i]); {
		again = slices.ContainsFunc(simpler(s.lines[i], s.roams), func(command string) bool {
			lines := slices.Clone(s.lines)
			lines[i] = command
			return s.try(lines)
		})
	}
}

// needed lists the options without which a script would test something else.
var needed = []string{"as", "name", "durable", "ttl", "excluded", "dynamic", "activemq", "id"}

// simpler returns the variants of a command that are one step simpler.
func simpler(command string, roams bool) (list []string) {
	if d, ok := runOf(command); ok {
		for _, unit := range []time.Duration{d + 1, time.Second, time.Second / 10, time.Second / 100} {
			if d%unit != 0 {
				list = append(list, "run "+d.Truncate(unit).String())
			}
		}
		if d > time.Second {
			list = slices.Insert(list, 1, "run 1s")
		}
		return list
	}
	head, _, hasXML := strings.Cut(command, "\n")
	if hasXML {
		list = append(list, head)
	}
	words := strings.Fields(head)
	with := func(i int, instead ...string) string {
		return strings.Join(slices.Concat(words[:i], instead, words[i+1:]), " ") + command[len(head):]
	}
	options := cmp.Or(map[string]int{"world": 1, "sub": 3, "send": 3, "relay": 4}[words[0]], 2)
	for i := options; i < len(words); i++ {
		name, value, _ := strings.Cut(words[i], "=")
		// Clients may roam only if all brokers have the setting.
		if slices.Contains(needed, name) || (name == "roamingClients" && roams) || words[i-1] == "as" {
			continue
		}
		list = append(list, with(i))
		if n, _ := strconv.Atoi(value); name == "n" && n > 2 {
			list = append(list, with(i, "n="+strconv.Itoa((n+1)/2)))
		}
	}
	return list
}

func runOf(command string) (d time.Duration, runs bool) {
	text, runs := strings.CutPrefix(command, "run ")
	if runs {
		d, _ = time.ParseDuration(text) // generated, so it is valid
	}
	return d, runs
}

// joinRuns merges consecutive run commands and drops those that take no time.
func joinRuns(lines Script) (out Script) {
	var sum time.Duration
	for i, command := range lines {
		d, runs := runOf(command)
		sum += d
		if sum > 0 && (!runs || i == len(lines)-1) {
			out, sum = append(out, "run "+sum.String()), 0
		}
		if !runs {
			out = append(out, command)
		}
	}
	return out
}
