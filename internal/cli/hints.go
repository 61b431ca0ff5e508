package cli

import (
	"strings"

	"hopwire/internal/config/schema"
)

const noEncryption = "Hopwire has no equivalent, but reads values that ActiveMQ encrypted if" +
	" ACTIVEMQ_ENCRYPTION_PASSWORD is set"

// activeMQCommands maps ActiveMQ's commands to their equivalents. A user may follow a hint without
// reading further, so no hint names a command that deletes messages.
var activeMQCommands = map[string]string{
	"bstat":   "use hopwire status for brokers, and hopwire explain for waiting messages",
	"dstat":   "use hopwire status to list destinations",
	"query":   "use hopwire status to list brokers, bridges and destinations",
	"list":    "use hopwire status to list the running brokers",
	"restart": "use hopwire stop, which waits until the broker has exited, then hopwire start FILE",
	"console": "use hopwire start FILE, which runs in the foreground",
	"create":  "use hopwire init DIR to write a new configuration",
	"export":  "Hopwire has no export, but hopwire browse QUEUE prints messages and keeps them",
	"encrypt": noEncryption,
	"decrypt": noEncryption,
	"journal-audit": "Hopwire does not read KahaDB journals; use hopwire drain to move messages" +
		" from the running ActiveMQ broker",
}

// guessedCommands answers the commands that users are likely to try.
var guessedCommands = map[string]string{
	"validate": "use hopwire check FILE",
	"move": "Hopwire cannot move messages between queues; use a JMS client that receives and sends" +
		" in one transaction",
	"dlq":    "use hopwire browse ActiveMQ.DLQ to print dead letters, or hopwire status to count them",
	"import": "Hopwire cannot import messages from a file",
}

// commandHint returns the hint for a command that Hopwire does not have, or "".
func commandHint(word string) string {
	if text := activeMQCommands[word]; text != "" {
		return word + " is an ActiveMQ command; " + text
	}
	if text := guessedCommands[word]; text != "" {
		return "unknown command " + word + "; " + text
	}
	return ""
}

// maxSuggestions limits the names suggested for a misspelt one.
const maxSuggestions = 3

// didYouMean returns a suffix for an error that suggests similar names, or "".
func didYouMean(name string, all []string) string {
	near := schema.Near(name, all)
	if len(near) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(near[:min(len(near), maxSuggestions)], ", ") + "?"
}
