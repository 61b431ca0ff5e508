package script

import (
	"cmp"
	"strings"
)

// Command is a line of a script, for whoever plays it with other brokers than simulated ones.
type Command struct {
	Text    string // as Play takes it
	Verb    string
	Words   []string          // of a link: the broker that has the connector, and its peer
	Options map[string]string // of a link: by their names in activemq.xml
	Broker  string            // of broker and reconfigure: the <broker> that the line stands for
}

// Commands takes a script apart, without its transcripts.
func Commands(text string) ([]Command, error) {
	lines, err := parse(text)
	written, all := strings.Split(text, "\n"), make([]Command, len(lines))
	for i, l := range lines {
		c := Command{Text: written[l.place-1] + l.xml, Verb: l.cmd, Words: l.words(),
			Options: map[string]string{}}
		for k, a := range l.args {
			switch link := l.cmd == "link"; {
			case link && k == 0 && a.option:
				c.Words, c.Options["duplex"] = []string{a.name, a.value}, "true"
			case link && k == 0:
				c.Words = strings.Split(a.name, "->")
			case link:
				c.Options[cmp.Or(shortNames[a.name], a.name)] = a.value
			case a.option:
				c.Options[a.name] = a.value
			}
		}
		if l.cmd == "broker" || l.cmd == "reconfigure" {
			c.Broker = xmlOf(l)
		}
		all[i] = c
	}
	return all, err
}
