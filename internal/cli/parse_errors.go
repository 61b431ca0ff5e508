package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"hopwire/internal/cli/command"
)

// This file matches on the text of kong's errors, because kong has no values for them.

var unknownFlag = regexp.MustCompile(`^unknown flag (-[\w-]+)`)

var extraArgument = regexp.MustCompile(`^unexpected argument (.*)$`)

// localCommands maps the commands that manage local brokers to a description of their arguments.
var localCommands = map[string]string{
	"status": "no arguments", "transactions": "no arguments", "explain": "one destination",
	"purge": "one destination", "delete": "one destination",
	"peers": "no arguments", "retire": "the name of one peer",
	"adopt-durable":  "a client id and a name",
	"remove-durable": "a client id and a name",
}

// networkHints say how the commands without --all-brokers cover a network.
var networkHints = map[string]string{
	"explain": "it asks the whole network anyway, unless you give --local",
	"status": "it shows each broker on this machine, or those of --url and $HOPWIRE_ADMIN_URL; for a" +
		" whole network, use hopwire map or hopwire list queues --all-brokers",
}

// flagHints answers the flags that users know from other tools. A hint applies to a command that
// has the flag in needs, or to the command with that name.
var flagHints = []struct{ flags, needs, hint string }{
	{"-o --output --format", "json", "use --json"},
	{"-H --header --headers", "property", "use --property NAME=VALUE"},
	{"-n --count", "send", "it sends one message; use hopwire producer --messageCount N"},
	{"-n --count", "messageCount", "use --messageCount N"},
	{"-w --watch --follow", "", "use hopwire tail DESTINATION to see new messages, or repeat the" +
		" command with watch(1)"},
}

func flagHint(node *kong.Node, flag string) string {
	for _, h := range flagHints {
		hasFlag := slices.ContainsFunc(node.Flags, func(f *kong.Flag) bool { return f.Name == h.needs })
		applies := h.needs == "" || h.needs == node.Name || hasFlag
		if applies && slices.Contains(strings.Fields(h.flags), flag) {
			return h.hint
		}
	}
	return ""
}

var negativeValue = regexp.MustCompile(`^(--\w+): expected (?:int|time) value but got "(-\d\w*)"`)

// addressFlags are the flags by which a command of Hopwire or of another broker finds its broker.
var addressFlags = []string{
	"-b", "--broker", "--pid", "--data-dir", "--url", "--brokerUrl", "--amqurl",
	"--broker-url", "--brokerurl", "--jmxurl", "--server", "--host", "--port", "--address", "--uri",
}

// describeParseError returns the line for a command line that starts with word and cannot be read.
func describeParseError(err error, parser *kong.Kong, word string) string {
	for _, node := range parser.Model.Children {
		if node.Name == word {
			err = explainParseError(err, node)
			return fmt.Sprintf("%v%s hopwire help %s", err, see(err), word)
		}
	}
	if !strings.HasPrefix(word, "-") {
		return unknownCommand(word, verbs(parser))
	}
	return fmt.Sprintf("%v%s hopwire help", err, see(err))
}

// addressHint says how a command finds its broker, or returns "" if it needs none.
func addressHint(node *kong.Node) string {
	has := func(name string) bool {
		return slices.ContainsFunc(node.Flags, func(f *kong.Flag) bool {
			return f.Name == name || slices.Contains(f.Aliases, name)
		})
	}
	switch {
	case has("brokerUrl"):
		return "connects as a client, so give --broker NAME, or the broker's URL with" +
			" --brokerUrl tcp://HOST:PORT"
	case has("url"):
		return "manages a running broker, so select a local one with --broker NAME, or a remote one" +
			" by its HTTP port with --url http://HOST:8161"
	case has("broker"):
		return "manages a broker on this machine, so select it with --broker NAME"
	case node.Name == "drain":
		return "takes the old broker's URL as its first argument, and the new broker's with --to"
	case node.Name == "start":
		return "takes its ports and its data directory from a file, which hopwire init DIR writes"
	}
	return ""
}

// explainParseError rewrites kong's errors for common mistakes, such as a negative number, which
// kong takes for an option, or an option of another command.
func explainParseError(err error, node *kong.Node) error {
	verb := node.Name
	if strings.HasPrefix(err.Error(), "--compat") {
		return command.UsageError("--compat takes 5 for ActiveMQ up to 5.17, or 6 for 5.18 and later")
	}
	if parts := unknownFlag.FindStringSubmatch(err.Error()); parts != nil {
		if hint := addressHint(node); hint != "" && slices.Contains(addressFlags, parts[1]) {
			return command.UsageError(fmt.Sprintf("%s has no %s: it %s", verb, parts[1], hint))
		}
		if hint := flagHint(node, parts[1]); hint != "" {
			return command.UsageError(verb + " has no " + parts[1] + ": " + hint)
		}
		if hint := networkHints[verb]; hint != "" && parts[1] == "--all-brokers" {
			return command.UsageError(verb + " has no --all-brokers: " + hint)
		}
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
