package network

import (
	"strings"

	"hopwire/internal/message"
)

// The advisory topics that bridges act on; the first two are prefixes.
const (
	ConsumerAdvisory  = message.AdvisoryPrefix + "Consumer."
	VirtualAdvisory   = message.AdvisoryPrefix + "VirtualDestination.Consumer."
	TempQueueAdvisory = message.AdvisoryPrefix + "TempQueue"
	TempTopicAdvisory = message.AdvisoryPrefix + "TempTopic"
)

// TellsDemand reports whether an advisory topic is about consumers.
func TellsDemand(topic message.Destination) bool {
	return strings.HasPrefix(topic.Name, ConsumerAdvisory) ||
		strings.HasPrefix(topic.Name, VirtualAdvisory)
}

// Interpreted reports whether bridges act on the advisories of a topic themselves. These are true
// of one broker only, and are not forwarded.
func Interpreted(topic message.Destination) bool {
	return TellsDemand(topic) || topic.Name == TempQueueAdvisory || topic.Name == TempTopicAdvisory
}
