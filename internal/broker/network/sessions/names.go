package sessions

import (
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
)

// swapped exchanges the separators and wildcards of MQTT and ActiveMQ, in either direction.
func swapped(c byte) byte {
	const pairs = "/.#>+*"
	if i := strings.IndexByte(pairs, c); i >= 0 {
		return pairs[i^1]
	}
	return c
}

// DestinationName converts an MQTT topic or filter to a destination name. Characters that ActiveMQ
// would read as a composite destination, options, a prefix or padding are escaped as in XML: a
// comma becomes "&#44;".
func DestinationName(topic string) string {
	var name strings.Builder
	name.Grow(len(topic))
	for i := range len(topic) {
		c := topic[i]
		if c == ',' || c == '?' || c == ' ' && (i == 0 || i == len(topic)-1) ||
			c == ':' && strings.HasPrefix(topic[i:], ":..") ||
			c == '&' && strings.HasPrefix(topic[i:], "&>") {
			name.WriteString("&#" + strconv.Itoa(int(c)) + ";")
		} else {
			name.WriteByte(swapped(c))
		}
	}
	return name.String()
}

var unescaper = strings.NewReplacer("&>44;", ",", "&>63;", "?", "&>32;", " ", "&>58;", ":",
	"&>38;", "&")

// TopicName is the inverse of DestinationName. The result is not always a valid MQTT topic.
func TopicName(name string) string {
	topic := []byte(name)
	for i, c := range topic {
		topic[i] = swapped(c)
	}
	if strings.Contains(name, "&#") {
		return unescaper.Replace(string(topic))
	}
	return string(topic)
}

// VirtualPrefix is the prefix of every topic name when the connector's subscriptionStrategy is
// mqtt-virtual-topic-subscriptions.
const VirtualPrefix = "VirtualTopic."

const queuePrefix = "Consumer."

// qosNames are ActiveMQ's names for the QoS levels, as used in subscription and queue names.
var qosNames = [...]string{"AT_MOST_ONCE", "AT_LEAST_ONCE", "EXACTLY_ONCE"}

// DurableName returns ActiveMQ's name for the durable subscription of a filter.
func DurableName(filter string, qos uint8) string { return qosNames[qos] + ":" + filter }

// VirtualQueue returns ActiveMQ's consumer queue for a subscription to a virtual topic. ok is false
// if the client id would span several elements of the queue name, because the virtual topic would
// not forward messages to such a queue.
func VirtualQueue(clientID string, qos uint8, topic message.Destination) (
	q message.Destination, ok bool) {
	name := queuePrefix + DestinationName(clientID) + ":" + qosNames[qos] + "." + topic.Name
	return message.Destination{Kind: message.Queue, Name: name}, !strings.Contains(clientID, "/")
}

// parseDurable is the inverse of DurableName for QoS 1 and 2.
func parseDurable(name string, topic message.Destination) (s Subscription, ok bool) {
	for qos := uint8(1); qos <= 2; qos++ {
		if filter, ok := strings.CutPrefix(name, qosNames[qos]+":"); ok && filter != "" {
			return Subscription{Filter: filter, QoS: qos, Topic: topic.Name, Durable: name}, true
		}
	}
	return s, false
}

// IsSessionQueue reports whether a queue's name is one that VirtualQueue gives for QoS 1 or 2.
func IsSessionQueue(name string) bool {
	const qosSuffix = "_ONCE." + VirtualPrefix
	return strings.HasPrefix(name, queuePrefix) && strings.Contains(name, qosSuffix)
}

// parseQueue is the inverse of VirtualQueue for QoS 1 and 2.
func parseQueue(name string) (clientID string, s Subscription, ok bool) {
	rest, ok := strings.CutPrefix(name, queuePrefix)
	for qos := uint8(1); ok && qos <= 2; qos++ {
		if client, topic, ok := strings.Cut(rest, ":"+qosNames[qos]+"."+VirtualPrefix); ok {
			return TopicName(client), Subscription{Filter: TopicName(topic), QoS: qos,
				Topic: VirtualPrefix + topic, Queue: name}, true
		}
	}
	return "", s, false
}
