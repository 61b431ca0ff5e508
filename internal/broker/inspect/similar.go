package inspect

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// This file finds consumers and producers that probably mean the same destination.

const (
	// maxSimilar limits the destinations that similarWithConsumers names.
	maxSimilar = 3
	// maxUnconsumed limits the destinations in a nameIndex, and maxTypoChecks those among them with
	// which each name is compared letter by letter.
	maxUnconsumed = 10_000
	maxTypoChecks = 32
	// minTypoWord is the shortest word in which a missing letter counts as a typing error.
	minTypoWord = 5
	// recentPublish is how long a topic counts as used after a message.
	recentPublish = 10 * time.Minute

	// A broker with more than manyDestinations uses a nameIndex for indexLifetime.
	manyDestinations = 100
	indexLifetime    = 2 * time.Second

	punctuation = ".-_/: "
	sameNameFix = "use the same destination in producers and consumers"
)

// The parts of the names of ActiveMQ's default virtual topics, in lower case.
const (
	virtualTopicPrefix  = "virtualtopic."
	consumerQueuePrefix = "consumer."
)

func cutPrefixFold(name, lowerPrefix string) (rest string, found bool) {
	n := len(lowerPrefix)
	if len(name) > n && strings.EqualFold(name[:n], lowerPrefix) {
		return name[n:], true
	}
	return name, false
}

// topicPart returns what follows "Consumer.NAME." in the name of a queue.
func topicPart(name message.Destination) (rest string, found bool) {
	if rest, found = cutPrefixFold(name.Name, consumerQueuePrefix); found && name.IsQueue() {
		if _, rest, found = strings.Cut(rest, "."); found {
			return rest, true
		}
	}
	return name.Name, false
}

// looseName leaves out what people get wrong in a name: case, punctuation and prefixes. Punctuation
// after a digit stays, because 1.23 and 12.3 differ.
func looseName(name string) string {
	for _, prefix := range []string{"/queue/", "/topic/", virtualTopicPrefix} {
		name, _ = cutPrefixFold(name, prefix)
	}
	var out strings.Builder
	out.Grow(len(name))
	afterDigit := false
	for _, c := range name {
		switch {
		case !strings.ContainsRune(punctuation, c):
			out.WriteRune(unicode.ToLower(c))
		case afterDigit:
			out.WriteByte('.')
		}
		afterDigit = unicode.IsDigit(c)
	}
	return out.String()
}

// isTypo reports whether two names differ by one missing letter, or two swapped ones, in a long
// word. Another letter does not count, because names such as workerA and workerB are common.
func isTypo(long, short string) bool {
	if len(long) < len(short) {
		long, short = short, long
	}
	if len(long)-len(short) > 1 || long == short {
		return false
	}
	at := 0
	for at < len(short) && long[at] == short[at] {
		at++
	}
	isSeparator := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }
	start := strings.LastIndexFunc(long[:at], isSeparator) + 1
	word := long[start:]
	if end := strings.IndexFunc(word, isSeparator); end >= 0 {
		word = word[:end]
	}
	if len(word) < minTypoWord || strings.ContainsFunc(word, unicode.IsDigit) {
		return false
	}
	if len(long) > len(short) {
		isSuffix := at == start+len(word)-1 && long[at] != 's' // as in order and orderB
		return !isSuffix && long[at+1:] == short[at:]
	}
	return at+1 < len(long) && long[at] == short[at+1] && long[at+1] == short[at] &&
		long[at+2:] == short[at+2:]
}

// mayResemble is a quick test that all similar names pass. Apart from a typing error, they end
// alike.
func mayResemble(a, b string) bool {
	const compared = 4
	x, y := a, b
	for range compared {
		x, y = strings.TrimRight(x, punctuation), strings.TrimRight(y, punctuation)
		if x == "" || y == "" {
			break
		}
		c, n := utf8.DecodeLastRuneInString(x)
		d, m := utf8.DecodeLastRuneInString(y)
		if unicode.ToLower(c) != unicode.ToLower(d) {
			return isTypo(a, b)
		}
		x, y = x[:len(x)-n], y[:len(y)-m]
	}
	return true
}

// difference says why the consumers of one destination get nothing from another, or returns "" if
// they have probably not meant it.
func (in *Inspector) difference(consumed, sent *dest.Destination) string {
	a, b := consumed.Name, sent.Name
	rest, isConsumerQueue := topicPart(a)
	feeds := sent.IsVirtual() && len(sent.VirtualTargets()) > 0
	switch {
	case a == b || a.IsTemp() || b.IsTemp() || a.IsAdvisory() || b.IsAdvisory():
		return ""
	case in.misnaming(a, sent) != "":
		return in.misnaming(a, sent)
	case isConsumerQueue && looseName(rest) == looseName(b.Name):
		if sent.IsVirtual() && rest == b.Name && in.Dests.Virtual().Feeder(a) != nil {
			return "" // the names are right, and the queue is newer than the messages
		}
		return "a virtual topic is a topic, by default VirtualTopic.NAME, and fills the queues" +
			" Consumer.APPLICATION.VirtualTopic.NAME"
	case isConsumerQueue && sent.IsVirtual() && isTypo(rest, b.Name):
		return "the name of the virtual topic is spelled differently"
	case feeds, sent.IsVirtual() && sent.HasSubscribers():
		return "" // its messages have somewhere to go
	case a.Name == b.Name:
		return "a queue and a topic are different destinations"
	case strings.EqualFold(a.Name, b.Name) && a.Kind != b.Kind:
		return "a queue and a topic are different destinations, and names are case-sensitive"
	case strings.EqualFold(a.Name, b.Name):
		return "names are case-sensitive"
	case looseName(a.Name) == looseName(b.Name), isTypo(a.Name, b.Name):
		return "the names are spelled differently"
	}
	return ""
}

// similarWithConsumers points out consumers that probably meant a destination without any.
func (in *Inspector) similarWithConsumers(d *dest.Destination) (hints []advice.Advice) {
	if d.HasSubscribers() {
		return nil
	}
	for other := range in.Dests.Named() {
		// A name that differs in more than case may be right, if messages arrive there too.
		isNear := other.Counts.Enqueued == 0 || strings.EqualFold(other.Name.Name, d.Name.Name)
		if !isNear || !other.HasSubscribers() || !mayResemble(other.Name.Name, d.Name.Name) {
			continue
		}
		why := in.difference(other, d)
		if why == "" {
			continue
		}
		has := "a consumer on another broker"
		if local := len(other.Consumers) + len(other.Bindings); local > 0 {
			has = plural.Of(local, "consumer")
		}
		hints = append(hints, advice.Advice{Text: other.Name.String() + " has " + has + ", but " + why,
			Fix: sameNameFix})
		if len(hints) == maxSimilar {
			break
		}
	}
	return hints
}

// nameIndex has the destinations that get messages and have no subscriber.
type nameIndex struct {
	byLooseName map[string][]*dest.Destination
	first       []*dest.Destination // at most maxTypoChecks
	built       time.Duration
}

func (in *Inspector) indexUnconsumed() *nameIndex {
	now, indexed := in.Runtime.Mono(), 0
	if x := in.names; x != nil && now-x.built < indexLifetime {
		return x // a long list is described in many parts, and each would walk all destinations
	}
	x := &nameIndex{byLooseName: map[string][]*dest.Destination{}, built: now}
	in.names = nil
	if len(in.Dests.All()) > manyDestinations {
		in.names = x
	}
	for d := range in.Dests.Named() {
		used := hasMessages(d)
		if d.Queue == nil && d.Counts.Enqueued > 0 && !d.Name.IsAdvisory() {
			used = d.Traffic.In.Silence(now) < recentPublish
		}
		if !used || !mayBeMissed(d) {
			continue
		}
		key := looseName(d.Name.Name)
		x.byLooseName[key] = append(x.byLooseName[key], d)
		if indexed < maxTypoChecks {
			x.first = append(x.first, d)
		}
		indexed++
		if indexed == maxUnconsumed {
			break
		}
	}
	return x
}

// meantInstead returns the destination that the subscribers of d have probably meant, or nil. That
// needs d to have had no message since the start.
func (j *judge) meantInstead(d *dest.Destination) *dest.Destination {
	used := d.Counts.Enqueued > 0 || hasMessages(d)
	if used || d.Durable != nil || !d.HasSubscribers() || d.Name.IsAdvisory() {
		return nil
	}
	if topic := j.missedVirtualTopic(d); topic != nil {
		return topic
	}
	if j.unconsumed == nil {
		j.unconsumed = j.indexUnconsumed()
	}
	if len(j.unconsumed.first) == 0 {
		return nil
	}
	rest, _ := topicPart(d.Name)
	for _, name := range [...]string{d.Name.Name, rest} {
		for _, other := range j.unconsumed.byLooseName[looseName(name)] {
			if isUnconsumed(other) && j.difference(d, other) != "" {
				return other
			}
		}
	}
	for _, other := range j.unconsumed.first {
		isMisspelled := isTypo(d.Name.Name, other.Name.Name) || isTypo(rest, other.Name.Name)
		if isMisspelled && isUnconsumed(other) && j.difference(d, other) != "" {
			return other
		}
	}
	return nil
}

// isUnconsumed reports whether a destination still belongs in a nameIndex.
func isUnconsumed(d *dest.Destination) bool {
	return !d.Gone && mayBeMissed(d) && unconsumedCount(d) > 0
}

// mayBeMissed reports whether an application may be waiting elsewhere for a destination's messages.
// The subscribers of a virtual topic say nothing about the services that want its queues.
func mayBeMissed(d *dest.Destination) bool {
	return !d.HasSubscribers() || (d.Name.IsTopic() && d.IsVirtual())
}

// unconsumedCount returns the messages that wait in a queue, or that a topic has had.
func unconsumedCount(d *dest.Destination) int64 {
	if d.Queue != nil {
		return d.Queue.Len()
	}
	return d.Counts.Enqueued
}

// addSimilarName adds the row of the messages that went to a destination with a similar name.
func (x *explainer) addSimilarName(other *dest.Destination) *ExplainRow {
	row := x.row(message.SimilarName, other.Name.String())
	row.Count = unconsumedCount(other)
	row.Remark = x.difference(x.named, other)
	return row
}
