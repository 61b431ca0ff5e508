package script

import (
	"cmp"
	"strings"
)

// Command is a parsed script line, for tests that play scripts against real brokers.
type Command struct {
	Text    string // as Play takes it
	Verb    string
	Words   []string          // for a link: the broker that has the connector, and its peer
	Options map[string]string // for a link: by their names in activemq.xml
	Broker  string            // for broker and reconfigure: the equivalent <broker> element
}

// Commands parses a script, skipping its transcripts.
func Commands(text string) ([]Command, error) {
	lines, err := parse(text)
	written, all := strings.Split(text, "\n"), make([]Command, len(lines))
	for i, l := range lines {
		c := Command{Text: written[l.lineNumber-1] + l.xml, Verb: l.cmd, Words: l.words(),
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
