package dest

import (
	"strings"

	"hopwire/internal/domain/message"
)

// Limits of destination names. The name of an advisory topic contains that of another destination.
const (
	MaxNameBytes         = 4096
	maxAdvisoryNameBytes = MaxNameBytes + 256
	maxCompositeMembers  = 1024
)

// CheckName returns an error for a name that no destination may have.
func CheckName(d message.Destination) error {
	if d.Kind < message.Queue || d.Kind > message.TempTopic {
		return message.Errorf(message.InvalidDestination, "the command has no destination")
	}
	if !d.IsComposite() {
		return checkMember(d)
	}
	members := d.Split()
	if len(members) == 0 || len(members) > maxCompositeMembers {
		return message.Errorf(message.InvalidDestination,
			"%s %.80s names %d destinations: a composite must have 1 to %d",
			d.Kind, d.Name, len(members), maxCompositeMembers)
	}
	for _, m := range members {
		if err := checkMember(m); err != nil {
			return err
		}
	}
	return nil
}

func checkMember(d message.Destination) error {
	limit := MaxNameBytes
	if d.IsAdvisory() {
		limit = maxAdvisoryNameBytes
	}
	switch {
	case d.Name == "":
		return message.Errorf(message.InvalidDestination, "the destination name is empty")
	case len(d.Name) > limit:
		return message.Errorf(message.InvalidDestination,
			"the name of %s %.80s... is %d bytes long, the limit is %d",
			d.Kind, d.Name, len(d.Name), limit)
	}
	return nil
}

// First returns the first member of a composite, and any other name unchanged.
func First(name message.Destination) message.Destination {
	if !name.IsComposite() {
		return name
	}
	if members := name.Split(); len(members) > 0 {
		return members[0]
	}
	return name
}

// AdvisoryTopic returns the topic "ActiveMQ.Advisory." + name.
func AdvisoryTopic(name string) message.Destination {
	return message.Destination{Kind: message.Topic, Name: message.AdvisoryPrefix + name}
}

// AdvisorySuffix returns "Queue.NAME" or "Topic.NAME", which is how the topics of consumer and
// producer advisories name a destination, even a temporary one.
func AdvisorySuffix(d message.Destination) string {
	if d.IsQueue() {
		return "Queue." + EscapeComposite(d.Name)
	}
	return "Topic." + EscapeComposite(d.Name)
}

// ConsumerAdvisory returns the topic on which the consumers of a destination are advertised.
func ConsumerAdvisory(d message.Destination) message.Destination {
	return AdvisoryTopic("Consumer." + AdvisorySuffix(d))
}

// EscapeComposite replaces the commas of a composite name for an advisory topic, as ActiveMQ does.
func EscapeComposite(name string) string { return strings.ReplaceAll(name, ",", "&sbquo;") }
