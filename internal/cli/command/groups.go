package command

import (
	"fmt"
	"slices"

	"github.com/alecthomas/kong"
)

// groups are the sections of hopwire --help, in their order.
var groups = []struct {
	title    string
	commands []string
}{
	{"Everyday", []string{"start", "send", "consumer", "tail", "status", "explain", "browse",
		"list", "stop"}},
	{"Set up", []string{"init", "check", "deploy", "demo", "container", "encrypt", "decrypt"}},
	{"Diagnose", []string{"health", "history", "map", "trace", "dead-letters", "report"}},
	{"Change queues and messages", []string{"move", "copy", "retry", "pause", "resume", "purge",
		"delete", "remove-job"}},
	{"Manage clients and bridges", []string{"disconnect", "remove-durable", "adopt-durable",
		"transactions", "connector", "peers", "retire", "hand-over"}},
	{"Manage stores", []string{"backup", "restore", "repair", "members", "recover"}},
	{"Migrate", []string{"import", "drain"}},
	{"Test", []string{"verify", "producer", "sim"}},
	{"About this program", []string{"help", "version", "completion"}},
}

// GroupCommands puts the commands of kong's model into their groups, and into the groups' order.
func GroupCommands(k *kong.Kong) error {
	rest := k.Model.Children
	k.Model.Children = nil
	for _, group := range groups {
		for _, name := range group.commands {
			i := slices.IndexFunc(rest, func(n *kong.Node) bool { return n.Name == name })
			if i < 0 { // the model of one command leaves the others out
				continue
			}
			rest[i].Group = &kong.Group{Key: group.title, Title: group.title + ":"}
			k.Model.Children = append(k.Model.Children, rest[i])
			rest = slices.Delete(rest, i, i+1)
		}
	}
	if len(rest) > 0 {
		return fmt.Errorf("the command %s is in no group of the help", rest[0].Name)
	}
	return nil
}
