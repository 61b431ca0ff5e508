package network

import "hopwire/internal/domain/message"

// OldestLevel is the lowest protocol level of a Hopwire peer. It is that of release 0.10.0. A link
// to ActiveMQ has level 0, and wire.Level is the level of this release.
const OldestLevel = 8

// CheckLevel returns an error if a peer is a Hopwire broker below OldestLevel. Such a peer must not
// be treated as ActiveMQ: it has read this broker's level, and would wait for answers about its
// messages in doubt until it delivers them a second time.
func CheckLevel(level int) error {
	if level == 0 || level >= OldestLevel {
		return nil
	}
	return message.Errorf(message.Protocol, "its release of Hopwire is too old (protocol level %d);"+
		" upgrade that broker to 0.10.0 first, or stop all brokers and upgrade them together", level)
}
