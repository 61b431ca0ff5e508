package interop

import (
	"strconv"
	"strings"
	"time"

	"hopwire/test/interop/jms"
	"hopwire/test/kit/wait"
)

// A scenario does not say what must happen; its transcript does. So a step that collects "all
// messages" reads from the transcript how many to wait for. A short silence only shows that there
// are no more, which a busy machine cannot turn into a failure. With -update there is no
// transcript, and silence alone ends a step.

// ahead returns the lines of the transcript that the scenario has not reached.
func (p *program) ahead() []string {
	lines := strings.Split(p.want, "\n")
	return lines[min(strings.Count(p.said.String(), "\n"), len(lines)):]
}

// nextResult returns what follows the label in the transcript's next line, or "".
func (p *program) nextResult() string {
	lines := p.ahead()
	if len(lines) == 0 {
		return ""
	}
	return strings.TrimSpace(lines[0][strings.LastIndex(lines[0], ":")+1:])
}

// due returns how many messages the next line has. It counts them, lists them, or says whether
// there are any.
func (p *program) due() int {
	result := p.nextResult()
	if n, err := strconv.Atoi(result); err == nil {
		return n
	}
	if result == "false" {
		return 0
	}
	return len(strings.Fields(strings.Trim(result, "[]")))
}

// dueLines returns how many of the next lines, in a row, contain text.
func (p *program) dueLines(text string) (n int) {
	for _, line := range p.ahead() {
		if !strings.Contains(line, text) {
			break
		}
		n++
	}
	return n
}

// collect returns the messages of a listener, for the transcript's next line.
func (p *program) collect(c *jms.Consumer) []jms.Msg {
	p.t.Helper()
	c.Wait(p.due(), wait.Timeout)
	for last := -1; last != c.Count(); p.pause(400 * time.Millisecond) {
		last = c.Count()
	}
	return c.Received()
}

// take receives up to most messages, for the transcript's next line.
func (p *program) take(c *jms.Consumer, most int, silence time.Duration) []jms.Msg {
	p.t.Helper()
	return p.takeBetween(c, min(p.due(), most), most, silence)
}

// takeBetween receives the messages that are due, and then any others until a silence.
func (p *program) takeBetween(c *jms.Consumer, due, most int, silence time.Duration) []jms.Msg {
	p.t.Helper()
	var got []jms.Msg
	if due > 0 {
		got = c.Receive(due, wait.Timeout)
	}
	if len(got) < due {
		p.t.Fatalf("only %v of %d messages came after\n%s", jms.Bodies(got), due, &p.said)
	}
	if due < most {
		got = append(got, c.Receive(most-due, silence)...)
	}
	return got
}
