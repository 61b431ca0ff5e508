package cli

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"hopwire/test/kit/golden"
)

var updateCommands = flag.Bool("update", false, "rewrite docs/reference/commands.md")

const commandsPageHead = `# Commands

<!-- Generated from the program's help: go test ./internal/cli -run ReferenceOfCommands -update -->

'hopwire help COMMAND' prints the same text, with the command's [shared flags](#shared-flags).
Unless a command lists its own, the exit codes are:

| Code | Meaning |
|---|---|
| 0 | Success. |
| 1 | Failure, including a declined confirmation and output that cannot be written. |
| 2 | Invalid command line or file, or a confirmation without a terminal and without '--force'. |
| 3 | A port, a store's lock or a broker is unavailable. |

Commands that take '--broker' manage the running brokers of the current user on this machine.
They find them in a registry: '$HOPWIRE_RUNTIME_DIR' if set, otherwise 'hopwire-UID' in the
temporary directory. If neither 'HOPWIRE_RUNTIME_DIR' nor 'TMPDIR' is set, root and the service
user also find the [packaged service](../start/install.md). '--data-dir' needs no registry, but
does not find brokers without a store, or the slaves of a shared one. With '--url' they manage a
[remote broker](../operating/http.md#remote-commands).

Every command reads a destination by the same rule:

| Written as | Means |
|---|---|
| 'orders', 'queue://orders', '/queue/orders' | the queue 'orders' |
| 'topic://news', '/topic/news' | the topic 'news' |
| 'temp-queue://ID', '/temp-queue/ID', '/remote-temp-queue/ID' | a temporary queue |
| 'temp-topic://ID', '/temp-topic/ID', '/remote-temp-topic/ID' | a temporary topic |
| 'queue:///queue/orders' | the queue whose name is '/queue/orders' |

A duration has a unit: '500ms', '10s', '5m', '2h', '1d' or '1d12h'. Flags that come from ActiveMQ,
such as '--msgTTL', also take a number of milliseconds. '--selector', or '-s', takes a JMS selector.

The commands, by their purpose:
`

// markdown escapes help text, in which these characters have no special meaning.
var markdown = strings.NewReplacer("|", `\|`, "*", `\*`, "<", "&lt;", "$", `\$`, "~", `\~`).Replace

// flagSet is a set of flags that the page describes once, for all commands that take it.
type flagSet struct {
	title string
	rows  []string
}

// sharedFlags names the flags of each set, as one command has them.
var sharedFlags = []struct{ title, command, flags string }{
	{"Choosing a broker", "status", "broker pid data-dir url user password-file ca"},
	{"Acting on all brokers", "purge", "all-brokers"},
	{"Selecting messages", "purge", "selector grep ignore-case group"},
	{"Selecting by time", "purge", "since until"},
	{"Limiting an action", "purge", "id limit dry-run"},
	{"Pacing and continuing an action", "retry", "rate continue"},
	{"Connecting as a client", "send", "brokerUrl broker"},
	{"Logging in as a client", "send", "user password password-file"},
	{"A client's key stores", "send", "trustStore.* keyStore.* keyFile"},
	{"Encrypting and decrypting", "encrypt", "input password.* algorithm"},
	{"Reading a configuration", "start", "compat define"},
	{"Reach in a network", "start", "one-hop"},
	{"Clients in a network", "start", "clients"},
	{"Starting a broker", "start",
		"check no-wait ignore-.* strict-listeners allow-new-connectors no-sharing no-history trace"},
	{"The HTTP port", "start", "http.*"},
	{"The JMX port", "start", "jmx.*"},
	{"The log", "start", "log-.*"},
}

func flagSets(commands []*kong.Node) (sets []flagSet) {
	for _, shared := range sharedFlags {
		set := flagSet{title: shared.title}
		names := regexp.MustCompile("^(" + strings.ReplaceAll(shared.flags, " ", "|") + ")$")
		i := slices.IndexFunc(commands, func(c *kong.Node) bool { return c.Name == shared.command })
		for _, f := range commands[i].Flags {
			if names.MatchString(f.Name) && !f.Hidden {
				set.rows = append(set.rows, flagRow(f))
			}
		}
		sets = append(sets, set)
	}
	return sets
}

func flagRow(f *kong.Flag) string {
	return fmt.Sprintf("| `%s` | %s |\n", strings.ReplaceAll(f.String(), "|", `\|`), markdown(f.Help))
}

func (s flagSet) link() string {
	return "[" + strings.ToLower(s.title[:1]) + s.title[1:] + "](#" + golden.Anchor(s.title) + ")"
}

// writeContents writes one line of links for each group of commands.
func writeContents(page *strings.Builder, commands []*kong.Node) {
	group := ""
	for _, command := range commands {
		if command.Group.Key != group {
			group = command.Group.Key
			fmt.Fprintf(page, "\n* %s: ", group)
		} else {
			page.WriteString(", ")
		}
		fmt.Fprintf(page, "[`%[1]s`](#%[1]s)", command.Name)
	}
	page.WriteString("\n")
}

func writeCommand(page *strings.Builder, command *kong.Node, sets []flagSet) {
	fmt.Fprintf(page, "\n## %s\n\n%s\n\n    hopwire %s\n", command.Name, command.Help,
		command.Summary())
	if command.Detail != "" {
		page.WriteString("\n")
		for line := range strings.Lines(command.Detail + "\n") {
			if !strings.HasPrefix(line, "    ") {
				line = markdown(line)
			}
			page.WriteString(line)
		}
	}
	var rows, links []string
	for _, arg := range command.Positional {
		rows = append(rows, fmt.Sprintf("| `%s` | %s |\n", arg.Summary(), markdown(arg.Help)))
	}
	for _, f := range command.Flags {
		if !f.Hidden {
			rows = append(rows, flagRow(f))
		}
	}
	for _, set := range sets {
		if !slices.ContainsFunc(set.rows, func(row string) bool { return !slices.Contains(rows, row) }) {
			rows = slices.DeleteFunc(rows, func(row string) bool { return slices.Contains(set.rows, row) })
			links = append(links, set.link())
		}
	}
	if len(rows) > 0 {
		page.WriteString("\n| Argument or flag | Meaning |\n|---|---|\n" + strings.Join(rows, ""))
	}
	if len(links) > 0 {
		page.WriteString("\nShared flags: " + strings.Join(links, ", ") + ".\n")
	}
}

func TestTheReferenceOfCommandsIsCurrent(t *testing.T) {
	t.Parallel()
	parser, err := newParser(&grammar{})
	if err != nil {
		t.Fatal(err)
	}
	var page strings.Builder
	page.WriteString(golden.CodeSpans(commandsPageHead))
	writeContents(&page, parser.Model.Children)
	page.WriteString("\nA flag shown with a value in place of a placeholder has that default.\n")
	sets := flagSets(parser.Model.Children)
	for _, command := range parser.Model.Children {
		writeCommand(&page, command, sets)
	}
	page.WriteString("\n## Shared flags\n")
	for _, set := range sets {
		fmt.Fprintf(&page, "\n### %s\n\n| Flag | Meaning |\n|---|---|\n%s", set.title,
			strings.Join(set.rows, ""))
	}
	golden.Page(t, "../../docs/reference/commands.md", page.String(), *updateCommands)
	for _, command := range parser.Model.Children {
		text := golden.SectionWithLinks(page.String(), command.Name)
		for _, f := range command.Flags {
			if !f.Hidden && !strings.Contains(text, flagRow(f)) {
				t.Errorf("the page does not lead from %s to --%s", command.Name, f.Name)
			}
		}
	}
}
