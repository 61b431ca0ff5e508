package network

import (
	"fmt"
	"strconv"
	"strings"
)

const (
	skipQueryFormat  = level3Prefix + "skip? %d"
	skipAnswerFormat = level3Prefix + "skip %d %s"
)

// SkipQuery asks whether a network durable may drop the messages that it has held back because no
// advertised selector matches them. The peer sends its answer after all advisories that it had
// published when it read the query, so the asker then knows every selector that could match.
//
//	hopwire/3 skip? 7
//	"prices.eu"
type SkipQuery struct {
	ID     uint64
	Topics []string // the topics of the held messages
}

// SkipVerdict is the answer to a SkipQuery.
type SkipVerdict string

// The verdicts.
const (
	SkipYes   SkipVerdict = "yes"
	SkipLater SkipVerdict = "later" // advisories are still waiting to be sent
	SkipNo    SkipVerdict = "no"    // a topic is virtual on the peer, or the bridge may not send to it
)

// SkipAnswer answers the SkipQuery with the same ID.
//
//	hopwire/3 skip 7 yes
type SkipAnswer struct {
	ID      uint64
	Verdict SkipVerdict
}

// Encode returns the text of the ControlCommand.
func (q SkipQuery) Encode() string {
	lines := []string{fmt.Sprintf(skipQueryFormat, q.ID)}
	for _, topic := range q.Topics {
		lines = append(lines, strconv.QuoteToASCII(topic))
	}
	return strings.Join(lines, "\n")
}

// Fits reports whether the query is short enough for a ControlCommand.
func (q SkipQuery) Fits() bool { return len(q.Encode()) <= maxControlBytes }

// Encode returns the text of the ControlCommand.
func (a SkipAnswer) Encode() string { return fmt.Sprintf(skipAnswerFormat, a.ID, a.Verdict) }

// ParseSkipQuery decodes a query, and reports whether text is a valid one.
func ParseSkipQuery(text string) (q SkipQuery, ok bool) {
	head, topics, _ := strings.Cut(text, "\n")
	if _, err := fmt.Sscanf(head, skipQueryFormat, &q.ID); err != nil {
		return q, false
	}
	for line := range strings.SplitSeq(topics, "\n") {
		topic, err := strconv.Unquote(line)
		if err != nil {
			return q, false
		}
		q.Topics = append(q.Topics, topic)
	}
	return q, true
}

// ParseSkipAnswer decodes an answer, and reports whether text is a valid one.
func ParseSkipAnswer(text string) (a SkipAnswer, ok bool) {
	_, err := fmt.Sscanf(text, skipAnswerFormat, &a.ID, &a.Verdict)
	return a, err == nil && (a.Verdict == SkipYes || a.Verdict == SkipLater || a.Verdict == SkipNo)
}
