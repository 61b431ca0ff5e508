package mqtt

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
)

// maxName limits client ids and the names of destinations, in bytes.
const maxName = 4096

// topic is a topic name from the client, with its destination. refused is set if the client may not
// publish to it.
type topic struct {
	name     string
	dest     message.Destination
	refused  *refusal
	wildcard bool // name has one
}

// replyPrefixes are the topic prefixes under which MQTT clients see a JMS reply-to destination that
// is not an MQTT topic.
var replyPrefixes = [...]string{message.Queue: "$jms/queue/", message.Topic: "$jms/topic/",
	message.TempQueue: "$jms/temp-queue/", message.TempTopic: "$jms/temp-topic/"}

var errDollarTopic = refuse(invalidTopic, "topics that begin with $ are reserved; set"+
	" transport.publishDollarTopics=true to allow them")

func (s *Settings) parseTopic(name string) topic {
	t := topic{name: name, dest: s.destination(name), wildcard: hasWildcard(name)}
	if s.composite && strings.Contains(name, ",") {
		t.dest = s.compositeOf(name)
	}
	for k := message.Queue; k <= message.TempTopic; k++ {
		if rest, ok := strings.CutPrefix(name, replyPrefixes[k]); ok {
			t.dest = message.Destination{Kind: k, Name: sessions.DestinationName(rest)}
		}
	}
	if !s.dollarTopics && t.dest.Kind == message.Topic {
		for member := range strings.SplitSeq(t.dest.Name, ",") {
			if strings.HasPrefix(strings.TrimPrefix(member, sessions.VirtualPrefix), "$") {
				t.refused = errDollarTopic
			}
		}
	}
	if len(t.dest.Name) > maxName {
		t.refused = refuse(invalidTopic, "the topic %.40q... is longer than %d bytes", name, maxName)
	}
	return t
}

// destination returns the topic or wildcard that a topic name or filter stands for.
func (s *Settings) destination(name string) message.Destination {
	name = sessions.DestinationName(shorten(name))
	if s.virtual && !strings.HasPrefix(name, sessions.VirtualPrefix) {
		name = sessions.VirtualPrefix + name
	}
	return message.Destination{Kind: message.Topic, Name: name}
}

// compositeOf returns the topics of a list that commas separate.
func (s *Settings) compositeOf(list string) message.Destination {
	var names []string
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, s.destination(name).Name)
		}
	}
	if names == nil {
		return s.destination(list)
	}
	return message.Destination{Kind: message.Topic, Name: strings.Join(names, ",")}
}

// maxLevel is the longest level of a topic that is kept in the name of its destination.
const maxLevel = 4000

// shortMark is the prefix of the hash that replaces a level longer than maxLevel.
const shortMark = "sha256:"

// shorten replaces each topic level longer than maxLevel by its hash, which fits in a destination
// name and still matches filters. The message carries the full topic in topicProperty.
func shorten(topic string) string {
	if len(topic) <= maxLevel {
		return topic
	}
	levels := strings.Split(topic, "/")
	for i, level := range levels {
		if len(level) > maxLevel {
			levels[i] = fmt.Sprintf("%s%x", shortMark, sha256.Sum256([]byte(level)))
		}
	}
	return strings.Join(levels, "/")
}

// lengthen is the inverse of shorten. It ignores a topicProperty that does not shorten to topic.
func lengthen(topic string, m *message.Message) string {
	if !strings.Contains(topic, shortMark) {
		return topic
	}
	value, _ := m.Property(topicProperty)
	if whole, _ := value.(string); shorten(whole) == topic && printable(whole) == whole &&
		!hasWildcard(whole) {
		return whole
	}
	return topic
}

// topicName converts any destination name to a valid MQTT topic name.
func topicName(name string) string {
	if name == "" {
		return "\uFFFD"
	}
	return printable(strings.Map(func(r rune) rune {
		if r == '#' || r == '+' {
			return utf8.RuneError
		}
		return r
	}, sessions.TopicName(name)))
}

// verbatimTopic is topicName for a subscriber that is known to accept control characters.
func verbatimTopic(name string) string {
	topic := sessions.TopicName(name)
	if topic == "" || len(topic) > maxString || !utf8.ValidString(topic) ||
		strings.ContainsAny(topic, "#+\x00") {
		return topicName(name)
	}
	return topic
}

// responseTopicOf returns the topic to which a client must publish to reach a JMS reply-to.
func responseTopicOf(to message.Destination, virtual bool) string {
	name, isTopic := to.Name, to.Kind == message.Topic
	if virtual && isTopic {
		name, isTopic = strings.CutPrefix(name, sessions.VirtualPrefix)
	}
	if isTopic {
		return topicName(name)
	}
	return printable(replyPrefixes[to.Kind] + topicName(to.Name))
}

func hasWildcard(name string) bool { return strings.ContainsAny(name, "#+") }

const sharePrefix = "$share/"

// cutShare removes "$share/GROUP/" from a filter. The result is empty if the group is not valid.
func cutShare(filter string) (rest string, shared bool) {
	rest, shared = strings.CutPrefix(filter, sharePrefix)
	if !shared {
		return filter, false
	}
	group, rest, _ := strings.Cut(rest, "/")
	if group == "" || hasWildcard(group) {
		return "", true
	}
	return rest, true
}

func validFilter(filter string) bool {
	filter, _ = cutShare(filter)
	return validLevels(filter)
}

// validLevels reports whether a filter is not empty and has its wildcards in valid places.
func validLevels(filter string) bool {
	for rest, more := filter, true; more; {
		var level string
		level, rest, more = strings.Cut(rest, "/")
		if hasWildcard(level) && level != "+" && (level != "#" || more) {
			return false
		}
	}
	return filter != ""
}

// disallowed reports whether a receiver may treat a packet that contains r as malformed (MQTT 5,
// 1.5.4).
func disallowed(r rune) bool {
	return unicode.IsControl(r) || r >= 0xfdd0 && unicode.Is(unicode.Noncharacter_Code_Point, r)
}

func isPrintable(text string) bool { return !strings.ContainsFunc(text, disallowed) }

// printable returns text as a string that every client accepts. Disallowed characters and invalid
// UTF-8 become U+FFFD, and the result is truncated to maxString bytes.
func printable(text string) string {
	text = strings.Map(func(r rune) rune {
		if disallowed(r) {
			return utf8.RuneError
		}
		return r
	}, text)
	if len(text) > maxString {
		text = strings.ToValidUTF8(text[:maxString], "")
	}
	return text
}
