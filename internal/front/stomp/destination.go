package stomp

import (
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

// prefixes begin the destinations in headers. A client names a temporary destination of its own
// with tempPrefixes and a name that it chooses; all others see the broker's name for it.
var (
	prefixes = [...]string{message.Queue: "/queue/", message.Topic: "/topic/",
		message.TempQueue: "/remote-temp-queue/", message.TempTopic: "/remote-temp-topic/"}
	tempPrefixes = map[message.Kind]string{message.TempQueue: "/temp-queue/",
		message.TempTopic: "/temp-topic/"}
)

// namesOwnTemp reports whether a header may name one of the client's temporary destinations.
func namesOwnTemp(text string) bool { return strings.Contains(text, "/temp-") }

// hasPrefix reports whether a header is written as a STOMP destination.
func hasPrefix(text string) bool {
	text = strings.TrimSpace(text)
	for kind := message.Queue; kind <= message.TempTopic; kind++ {
		own, isTemp := tempPrefixes[kind]
		if strings.HasPrefix(text, prefixes[kind]) || isTemp && strings.HasPrefix(text, own) {
			return true
		}
	}
	return false
}

// tempFunc returns the temporary destination that a client calls name.
type tempFunc func(kind message.Kind, name string) (message.Destination, error)

// parseDestination parses a destination or a list of them. A name without a prefix is a queue. temp
// may be nil unless namesOwnTemp.
func parseDestination(text string, temp tempFunc) (message.Destination, error) {
	var out message.Destination
	var name strings.Builder
	for part := range strings.SplitSeq(strings.TrimRight(text, ", "), ",") {
		d, err := parseMember(strings.TrimSpace(part), temp)
		switch {
		case err != nil:
			return d, err
		case d.Name == "":
			return d, refuse("the destination %.80q has an empty name", text)
		case out.IsZero():
			out.Kind = d.Kind
			name.WriteString(d.Name)
		case d.Kind == out.Kind:
			name.WriteString("," + d.Name)
		default:
			name.WriteString("," + d.String())
		}
		if name.Len() > maxShortText {
			break // before more temporary destinations are created
		}
	}
	if out.Name = name.String(); primitive.ModifiedLen(out.Name) > maxShortText {
		return out, refuse("the destination %.80q is longer than %d bytes", text, maxShortText)
	}
	return out, nil
}

func parseMember(text string, temp tempFunc) (message.Destination, error) {
	for kind := message.Queue; kind <= message.TempTopic; kind++ {
		if name, ok := strings.CutPrefix(text, prefixes[kind]); ok {
			d, _ := message.ParseDestination(name, kind)
			return d, nil
		}
		if own, isTemp := tempPrefixes[kind]; isTemp && strings.HasPrefix(text, own) {
			return temp(kind, text)
		}
	}
	d, _ := message.ParseDestination(text, message.Queue)
	return d, nil
}

// formatDestination returns the header for a destination.
func formatDestination(d message.Destination) string {
	members := d.Split()
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = prefixes[m.Kind] + m.Name
	}
	return strings.Join(names, ",")
}

// destinationCache remembers the last destination that was parsed, because a producer usually
// repeats it.
type destinationCache struct {
	text string
	name message.Destination
}

func (c *destinationCache) parse(text string) (message.Destination, error) {
	if text != c.text || c.name.IsZero() {
		name, err := parseDestination(text, nil)
		if err != nil {
			return name, err
		}
		c.text, c.name = strings.Clone(text), name
	}
	return c.name, nil
}
