package network

import (
	"fmt"
	"hash/crc32"
	"strings"

	"hopwire/internal/domain/message"
)

// These begin the names of the shared subscriptions of JMS.
const (
	jmsPrefix           = "$jms/"
	jmsDurablePrefix    = jmsPrefix + "durable/"
	jmsNonDurablePrefix = jmsPrefix + "nondurable/"
)

// JMSSubscription identifies a shared subscription of JMS 2, whatever its topic and selector.
type JMSSubscription string

// NewJMSSubscription returns the identity that JMS gives a shared subscription. clientID is "" for
// a connection without one. name must not contain "|".
func NewJMSSubscription(clientID, name string, durable bool) JMSSubscription {
	if clientID != "" {
		name = clientID + "|" + name
	}
	if durable {
		return JMSSubscription(jmsDurablePrefix + name)
	}
	return JMSSubscription(jmsNonDurablePrefix + name)
}

// JMSSubscriptionOf returns the identity in the result of GroupName, or "" for any other name.
func JMSSubscriptionOf(group string) JMSSubscription {
	if !isJMSGroup(group) {
		return ""
	}
	return JMSSubscription(group[:strings.LastIndexByte(group, '/')])
}

func isJMSGroup(name string) bool { return strings.HasPrefix(name, jmsPrefix) }

// IsDurable reports whether the subscription lasts until it is unsubscribed.
func (s JMSSubscription) IsDurable() bool { return strings.HasPrefix(string(s), jmsDurablePrefix) }

// GroupName returns the name of the group. It ends in a checksum of the topic and the selector, so
// brokers that disagree about those have different groups, and never mix their messages.
func (s JMSSubscription) GroupName(topic message.Destination, selector string) string {
	return fmt.Sprintf("%s/%08x", s, crc32.ChecksumIEEE([]byte(topic.Name+"\x00"+selector)))
}
