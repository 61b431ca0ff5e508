package swarm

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

// mostTries bounds how many stories are played to shrink one.
const mostTries = 4000

// shrinker has the shortest story so far that shows a violation.
type shrinker struct {
	story Story
	shows func(Story) (played Story, ok bool)
	// fixed says that the violation is a claim about this very network, and no news about a lesser.
	fixed bool
}

// Shrink gives a short story that breaks a promise as a long one does: of the same kind, for the
// same reason. It takes commands away, then options, and makes numbers small and times round, until
// nothing more can go or ctx ends.
func Shrink(ctx context.Context, story Story, v check.Violation, o script.Options) Story {
	tries := 0
	s := shrinker{story: story, fixed: v.Kind == check.NoWay || v.Kind == check.Stranded}
	s.shows = func(story Story) (Story, bool) {
		if tries++; tries > mostTries || ctx.Err() != nil {
			return nil, false
		}
		out := Play(story, o)
		return out.played, slices.ContainsFunc(out.Violations, func(x check.Violation) bool {
			return x.Kind == v.Kind && x.Reason == v.Reason
		})
	}
	for before := Story(nil); !slices.Equal(before, s.story); {
		before = s.story
		for size := len(s.story) / 2; size > 0; size /= 2 {
			s.dropCommands(size)
		}
		for i := 0; i < len(s.story); i++ {
			s.simplify(i)
		}
	}
	return s.story
}

// try takes another story if that shows the violation, too.
func (s *shrinker) try(story Story) bool {
	story = joinRuns(story)
	played, ok := s.shows(story)
	if ok && len(played) < len(story) {
		return s.try(played)
	}
	if ok {
		s.story = story
	}
	return ok
}

// stays reports whether a command has to stay as it is.
func (s *shrinker) stays(command string) bool {
	verb, _, _ := strings.Cut(command, " ")
	return verb == "promises" || verb == "settle" || s.fixed && (verb == "broker" || verb == "link") ||
		strings.Contains(command, " file=")
}

// dropCommands tries to do without each stretch of a size. What is left keeps its time.
func (s *shrinker) dropCommands(size int) {
	for end := len(s.story); end > 0; end = min(end-size, len(s.story)) {
		from := max(0, end-size)
		left := slices.DeleteFunc(slices.Clone(s.story[from:end]), func(command string) bool {
			_, runs := runOf(command)
			return !runs && !s.stays(command)
		})
		if len(left) < end-from {
			s.try(slices.Concat(s.story[:from], left, s.story[end:]))
		}
	}
}

// simplify puts simpler commands in the place of one for as long as one of them will do.
func (s *shrinker) simplify(i int) {
	for again := true; again && i < len(s.story) && !s.stays(s.story[i]); {
		again = slices.ContainsFunc(simpler(s.story[i]), func(command string) bool {
			story := slices.Clone(s.story)
			story[i] = command
			return s.try(story)
		})
	}
}

// needed are the options without which a story would be about something else.
var needed = []string{"as", "name", "durable", "ttl", "excluded", "dynamic", "activemq"}

// simpler gives the commands that are one step simpler than one.
func simpler(command string) (list []string) {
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
	options := cmp.Or(map[string]int{"world": 1, "sub": 3, "send": 3}[words[0]], 2)
	for i := options; i < len(words); i++ {
		name, value, _ := strings.Cut(words[i], "=")
		if slices.Contains(needed, name) || words[i-1] == "as" {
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
		d, _ = time.ParseDuration(text) // it was written from one
	}
	return d, runs
}

// joinRuns makes one of runs that follow each other, and none of those that take no time.
func joinRuns(story Story) (out Story) {
	var sum time.Duration
	for i, command := range story {
		d, runs := runOf(command)
		if sum += d; sum > 0 && (!runs || i == len(story)-1) {
			out, sum = append(out, "run "+sum.String()), 0
		}
		if !runs {
			out = append(out, command)
		}
	}
	return out
}
