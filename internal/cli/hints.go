package cli

import (
	"cmp"
	"io"
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/config/schema"
	"hopwire/internal/domain/message"
)

// activeMQCommands maps ActiveMQ's commands to their equivalents. A user may follow a hint without
// reading further, so no hint names a command that deletes messages unless the word asks for that.
var activeMQCommands = map[string]string{
	"bstat": "use hopwire status for brokers, and hopwire explain for waiting messages",
	"dstat": "use hopwire status to list destinations",
	"query": "use hopwire status to list brokers, bridges and destinations",
	"restart": "use hopwire stop, which waits until the broker has exited, then hopwire" +
		" start FILE",
	"console": "use hopwire start FILE, which runs in the foreground",
	"create": "use hopwire init DIR to write a new configuration; a queue or a topic is created on" +
		" first use, or at the start if <destinations> lists it",
	"export":        "use hopwire browse QUEUE --export FILE, which keeps the messages",
	"journal-audit": "use hopwire import --dry-run DIR to list what KahaDB's journals hold",
}

// guessedCommands answers the words that users are likely to try, most of them from other brokers'
// tools.
var guessedCommands = []struct{ words, hint string }{
	{"pub publish produce put post push write", "use hopwire send DESTINATION BODY"},
	{"req request", "use hopwire send --reply DESTINATION BODY"},
	{"sub subscribe watch listen follow",
		"use hopwire tail DESTINATION, which takes no messages from a queue"},
	{"consume receive recv", "use hopwire browse QUEUE to see the messages, or hopwire" +
		" consumer QUEUE to take them out of the queue"},
	{"read get peek cat view show messages",
		"use hopwire browse QUEUE for the waiting messages, or hopwire tail QUEUE for new ones"},
	{"ls queue queues topic topics destinations list_queues",
		"use hopwire list queues, or hopwire list topics"},
	{"connections list_connections clients", "use hopwire list connections"},
	{"consumers list_consumers subscribers", "use hopwire list consumers"},
	{"producers", "use hopwire list producers"},
	{"durables subscriptions", "use hopwire list durables"},
	{"jobs scheduled", "use hopwire list jobs"},
	{"info stat stats ps top brokers bridges", "use hopwire status"},
	{"why diagnose doctor", "use hopwire explain"},
	{"describe inspect", "use hopwire explain DESTINATION, or hopwire status for a broker"},
	{"log logs events", "a broker logs to standard error, so see journalctl -u hopwire or its" +
		" container's log; hopwire history lists its incidents"},
	{"reload", "a broker with <runtimeConfigurationPlugin> reloads its file by itself; otherwise use" +
		" hopwire stop, then hopwire start FILE"},
	{"rm del remove", "use hopwire delete DESTINATION for a destination with its messages, or" +
		" hopwire purge QUEUE for the messages alone"},
	{"ping", "use hopwire health"},
	{"run serve server up", "use hopwire start"},
	{"shutdown down kill", "use hopwire stop"},
	{"validate lint", "use hopwire check FILE"},
	{"dlq", "use hopwire dead-letters to count them, or hopwire browse ActiveMQ.DLQ to print them"},
}

// unknownCommand returns the line for a word that is not one of the commands.
func unknownCommand(word string, commands []string) string {
	if text := activeMQCommands[word]; text != "" {
		return word + " is an ActiveMQ command; " + text
	}
	unknown := "unknown command " + word
	for _, guess := range guessedCommands {
		if slices.Contains(strings.Fields(guess.words), word) {
			return unknown + "; " + guess.hint
		}
	}
	if meant := schema.Nearest(word, commands); meant != "" {
		return unknown + "; did you mean " + meant + "? See hopwire help " + meant
	}
	return unknown + "; hopwire help lists the commands"
}

// printReason explains a reason code, and reports whether there is one with that name. Lower case
// is accepted where it cannot be mistaken for a command.
func printReason(out io.Writer, code string) bool {
	if strings.ContainsAny(code, "_") {
		code = strings.ToUpper(code)
	}
	for _, group := range message.ReasonGroups() {
		for _, r := range group.Texts {
			if string(r.Reason) != code {
				continue
			}
			terminal.Fprintf(out, "%s: %s.\n", code, r.Summary)
			if r.Details != "" {
				terminal.Fprintln(out, markdownLink.ReplaceAllString(r.Details, "$1"))
			}
			terminal.Fprintf(out, "To fix: %s.\n", cmp.Or(r.Fix, "no action is needed"))
			return true
		}
	}
	return false
}

var markdownLink = regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)
