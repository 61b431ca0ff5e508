package command

import (
	"fmt"
	"strings"

	"hopwire/client"
	"hopwire/internal/domain/message"
)

// stompPrefixes maps STOMP's prefixes to those of ActiveMQ's names.
var stompPrefixes = map[string]string{
	"/queue/":             "queue://",
	"/topic/":             "topic://",
	"/temp-queue/":        "temp-queue://",
	"/temp-topic/":        "temp-topic://",
	"/remote-temp-queue/": "temp-queue://",
	"/remote-temp-topic/": "temp-topic://",
}

// Respell is the command line's rule for a destination's name. It replaces STOMP's prefix by
// ActiveMQ's, in each member of a list: /topic/a becomes topic://a. All other text stays, so
// queue:///topic/a is the queue whose name is /topic/a. The Parse functions apply it.
func Respell(text string) string {
	list, options, hasOptions := strings.Cut(text, "?")
	members := strings.Split(list, ",")
	for i, member := range members {
		for stomp, prefix := range stompPrefixes {
			if name, ok := strings.CutPrefix(strings.TrimSpace(member), stomp); ok {
				members[i] = prefix + name
			}
		}
	}
	return strings.Join(members, ",") + TextIf(hasOptions, "?"+options)
}

// ParseName parses a destination, pattern or list. It rejects consumer options.
func ParseName(text string) (message.Destination, error) {
	if _, err := ParseDestination(text); err != nil {
		return message.Destination{}, err
	}
	name, _ := message.ParseDestination(Respell(text), message.Queue)
	if before, _, has := strings.Cut(strings.TrimSpace(text), "?"); has {
		return name, UsageError(fmt.Sprintf("%s: consumer options are not part of a name;"+
			" write %s", text, before))
	}
	return name, nil
}

// ParseSingleName is ParseName, but rejects a list.
func ParseSingleName(text string) (message.Destination, error) {
	name, err := ParseName(text)
	if err != nil {
		return name, err
	}
	if name.IsComposite() { // a pattern is allowed: a client may have sent to that name
		return name, UsageError(fmt.Sprintf("%s is a list of destinations; name one at a time", name))
	}
	return name, nil
}

// ParseDestination parses a destination for the client library. It may have options.
func ParseDestination(text string) (*client.Destination, error) {
	if strings.TrimSpace(text) == "" { // probably an unset shell variable
		return nil, UsageError("the destination name is empty")
	}
	to, err := client.ParseDestination(Respell(text))
	if err != nil {
		return nil, UsageError(err.Error())
	}
	return to, nil
}
