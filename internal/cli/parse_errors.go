package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/cli/command"
)

// This file matches on the text of kong's errors, because kong has no values for them.

var localOnlyFlag = regexp.MustCompile(`^unknown flag (-b|--broker|--pid|--data-dir)\b`)

var extraArgument = regexp.MustCompile(`^unexpected argument (.*)$`)

// localCommands maps the commands that manage local brokers to a description of their arguments.
var localCommands = map[string]string{
	"status": "no arguments", "transactions": "no arguments", "explain": "one destination",
	"purge": "one destination", "delete": "one destination",
	"adopt-durable":  "a client id and a name",
	"remove-durable": "a client id and a name",
}

var negativeValue = regexp.MustCompile(`^(--\w+): expected (?:int|time) value but got "(-\d\w*)"`)

// clientCommands connect to a URL as a client, instead of finding a broker by name.
var clientCommands = []string{"producer", "consumer", "browse"}

// explainParseError rewrites kong's errors for common mistakes, such as a negative number, which
// kong takes for an option, or an option of another command.
func explainParseError(err error, verb string) error {
	if strings.HasPrefix(err.Error(), "--compat") {
		return command.UsageError("--compat takes 5 for ActiveMQ up to 5.17, or 6 for 5.18 and later")
	}
	if slices.Contains(clientCommands, verb) && localOnlyFlag.MatchString(err.Error()) {
		return command.UsageError(verb + " connects as a client, so give the broker's URL with" +
			" --brokerUrl; --broker, --pid and --data-dir are for commands that manage local brokers")
	}
	if parts := extraArgument.FindStringSubmatch(err.Error()); parts != nil &&
		localCommands[verb] != "" {
		return command.UsageError(fmt.Sprintf("unexpected argument %s: %s takes %s; use --broker NAME to"+
			" select a broker", parts[1], verb, localCommands[verb]))
	}
	if parts := negativeValue.FindStringSubmatch(err.Error()); parts != nil {
		return command.UsageError(fmt.Sprintf("%s %s: the value must not be negative", parts[1],
			parts[2]))
	}
	return err
}

// see returns the words that introduce a hint after an error, which may end in a question mark.
func see(err error) string {
	if strings.HasSuffix(err.Error(), "?") {
		return " See"
	}
	return "; see"
}
