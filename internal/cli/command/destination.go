package command

import (
	"fmt"
	"strings"

	"hopwire/client"
	"hopwire/internal/domain/message"
)

// ParseName parses a destination, pattern or list. It rejects consumer options.
func ParseName(text string) (message.Destination, error) {
	if strings.TrimSpace(text) == "" {
		return message.Destination{}, UsageError("the destination name is empty")
	}
	if _, err := ParseDestination(text); err != nil {
		return message.Destination{}, err
	}
	name, _ := message.ParseDestination(text, message.Queue)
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

// ParseDestination parses a destination for the client library.
func ParseDestination(text string) (*client.Destination, error) {
	to, err := client.ParseDestination(text)
	if err != nil {
		return nil, UsageError(err.Error())
	}
	return to, nil
}
