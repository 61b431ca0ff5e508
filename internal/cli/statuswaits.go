package cli

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/manage"
	"hopwire/internal/message"
	"hopwire/internal/plural"
)

// waitsMost is how many reasons a line of status names.
const waitsMost = 3

// waiting tells why messages of a queue wait; "" when none do, or just go.
func waiting(d *manage.Destination) string {
	var why []string
	for _, r := range d.Waits {
		if message.Reason(r) == message.Committing {
			continue
		}
		text := message.Reason(r).Words()
		if text == "" {
			text = r
		}
		if !slices.Contains(why, text) {
			why = append(why, text)
		}
	}
	if len(why) == 0 {
		return ""
	}
	more := ""
	if len(why) > waitsMost {
		why, more = why[:waitsMost], "; ..."
	}
	return strings.Join(why, "; ") + more
}

func isTopic(name string) bool { return strings.HasPrefix(name, "topic://") }

// namedMost is how many queues a line of status names that wait for the same reasons.
const namedMost = 3

// waitingLines tells of queues whose messages wait, in one line for those with the same reasons.
func waitingLines(list []manage.Destination) (lines []string) {
	byWhy := map[string][]*manage.Destination{}
	var whys []string
	for i := range list {
		why := waiting(&list[i])
		if why != "" && byWhy[why] == nil {
			whys = append(whys, why)
		}
		byWhy[why] = append(byWhy[why], &list[i])
	}
	for _, why := range whys {
		them, names, n := byWhy[why], []string{}, int64(0)
		for _, d := range them {
			names = append(names, d.Name)
			n += d.Size - int64(d.InFlight)
		}
		see, more := strings.TrimPrefix(names[0], "queue://"), ""
		if len(names) > 1 {
			see = "QUEUE"
			if slices.ContainsFunc(names, isTopic) {
				see = "DESTINATION"
			}
		}
		if k := len(names) - namedMost; k > 0 {
			names, more = names[:namedMost], fmt.Sprintf(" and %d more", k)
		}
		wait := ""
		if n > 0 {
			wait = " " + plural.Of(n, "message") + " waiting:"
		}
		lines = append(lines, fmt.Sprintf("%s%s:%s %s; see hopwire explain %s",
			strings.Join(names, ", "), more, wait, why, see))
	}
	return lines
}
