package costs

import (
	"io"
	"regexp"
	"strings"

	"hopwire/internal/cli"
)

// An underscore in a command stands for a space within an argument.
var commands = []row{
	{growth: linear, text: "status"},
	{growth: linear, text: "status --all"},
	{growth: linear, text: "health"},
	{growth: flat, text: "health --probe ready"},
	{growth: surveyed, text: "explain"},
	{growth: linear, text: "explain --local"},
	{growth: linear, text: "explain busy"},
	{growth: linear, text: "explain backlog"},
	{growth: linear, text: "explain topic://news"},
	{growth: linear, text: "explain backlog --message $id"},
	{growth: linear, text: "list queues"},
	{growth: linear, text: "list topics"},
	{growth: linear, text: "list durables"},
	{growth: linear, text: "list connections"},
	{growth: linear, text: "list consumers"},
	{growth: linear, text: "list producers"},
	{growth: linear, text: "list jobs"},
	{growth: linear, text: "history"},
	{growth: surveyed, text: "map"},
	{growth: flat, text: "trace --off"},
	{growth: surveyed, text: "report $file --cpu 0"},
	{growth: linear, text: "backup $file"},
	{growth: linear, text: "dead-letters DLQ.late.first"},
	{growth: flat, text: "peers"},
	{growth: flat, text: "transactions"},
	{growth: flat, text: "transactions --commit $xid"},

	{growth: flat, text: "browse backlog -b a --limit 10"},
	{growth: scanning, text: "browse backlog -b a --count"},
	{growth: scanning, text: "browse backlog -b a --selector k_=_'$key'"},
	{growth: scanning, text: "browse backlog -b a --grep nowhere"},
	{growth: linear, text: "browse tenant1.> -b a"},
	{growth: flat, text: "send backlog m -b a"},
	{growth: flat, text: "producer backlog --messageCount 1 --brokerUrl $openwire"},
	// A client learns whether a queue exists only from the advisories of all queues.
	{growth: linear, text: "browse backlog --amqurl $openwire --limit 10"},
	{growth: linear, text: "consumer $queue --messageCount 1 --brokerUrl $openwire"},

	{growth: flat, text: "move backlog target --id $id --limit 1"},
	{growth: scanning, text: "move backlog target --id $id"}, // other messages may have the same id
	{growth: linear, text: "move $batch target"},
	{growth: flat, text: "copy backlog target --limit 1"},
	{growth: linear, text: "copy $batch target"},
	{growth: flat, text: "retry DLQ.late.first --id $letter --limit 1"},
	{growth: linear, text: "retry $letters"},
	{growth: linear, text: "purge $batch --force"},
	{growth: flat, text: "delete $queue --force"},
	{growth: linear, text: "delete $batch --force"},
	{growth: flat, text: "pause busy", undo: "resume busy"},
	{growth: flat, text: "resume busy"},
	{growth: flat, text: "disconnect $client"},
	{growth: flat, text: "remove-durable $away kept --force"},
	{growth: flat, text: "remove-job $job"},
	{growth: flat, text: "connector start out"},
}

const (
	asksNoBroker = "it asks no running broker"
	needsGroup   = "it is about the members of a replicated group, and reads no destination"
	needsLoss    = "it needs a peer that is gone, and happens once for each such peer"
	isAClient    = "it is a client, whose costs package bench measures"
)

var excusedCommands = map[string]string{
	"start": asksNoBroker, "init": asksNoBroker, "deploy": asksNoBroker, "check": asksNoBroker,
	"demo": asksNoBroker, "import": asksNoBroker, "repair": asksNoBroker, "recover": asksNoBroker,
	"hand-over": asksNoBroker, "container": asksNoBroker, "restore": asksNoBroker,
	"sim": asksNoBroker, "encrypt": asksNoBroker, "decrypt": asksNoBroker, "help": asksNoBroker,
	"completion": asksNoBroker, "version": asksNoBroker,
	"members": needsGroup, "retire": needsLoss, "adopt-durable": needsLoss,
	"drain": isAClient, "verify": isAClient, "tail": isAClient,
	"stop": "it ends the broker",
}

var commandInHelp = regexp.MustCompile(`(?m)^  ([a-z][a-z-]+)  +[A-Z]`)

func commandRequests(s *site) (all []request) {
	var help strings.Builder
	cli.Main([]string{"--help"}, strings.NewReader(""), &help, &help)
	var names, rows []string
	for _, match := range commandInHelp.FindAllStringSubmatch(help.String(), -1) {
		names = append(names, match[1])
	}
	for _, c := range commands {
		rows = append(rows, strings.Fields(c.text)[0])
		r := requestOf(c, (*site).command)
		r.name = "hopwire " + strings.ReplaceAll(r.name, "_", " ")
		all = append(all, r)
	}
	checkTable(s, names, rows, excusedCommands)
	return all
}

// command runs a command in this process. It finds the broker in the test's registry.
func (s *site) command(line string) {
	args := strings.Fields(line)
	for i, arg := range args {
		if strings.Contains(arg, "_=_") {
			args[i] = strings.ReplaceAll(arg, "_", " ")
		}
	}
	var complaint strings.Builder
	if code := cli.Main(args, strings.NewReader(""), io.Discard, &complaint); code != 0 {
		s.t.Errorf("hopwire %s: exit code %d: %s", line, code, &complaint)
	}
}
