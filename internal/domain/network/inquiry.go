package network

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
)

// Inquiry is the part of a Control that brokers handle themselves, not in a bridge. Any link can
// carry it, and other brokers may relay it. Its lines come first:
//
//	hopwire/1 ask 7 seen
//	via "ID:a"
//	to "ID:b"
//	queue "orders.in" <key><key>…
//
// An Ask with Keys implies that the asker has no link to broker To, which therefore closes all the
// asker's connections. A Known without flags says that broker To could not be asked.
type Inquiry struct {
	// Via is empty unless the Control is an inquiry. In an Ask it lists the asker and the brokers that
	// have passed the Ask on. In a Known it is the path back, which ends with the receiver.
	Via []message.BrokerID
	To  message.BrokerID // the broker that is to answer an Ask

	// Sends, in place of Keys, asks which of a failover client's messages the broker has stored. The
	// broker first closes that client's connection, if it belongs to User. Seen in the answer means
	// that a message reported as missing may still have reached the broker, or a peer of the broker
	// that is not in Asked.
	Sends []ClientSend
	User  string
	Asked []message.BrokerID
}

// ClientSend identifies a message that a client may have sent to another broker before.
type ClientSend struct {
	Destination message.Destination
	ID          message.MessageID
}

// idConnection marks a ClientSend that stands for an application's id (duplicateWindow).
const idConnection = "hopwire:id"

// SendWithID returns the ClientSend that queries an application's id, whose hash is high and low.
// Unless fingerprint is 0, the query is whether a message with that fingerprint is a duplicate.
func SendWithID(to message.Destination, high, low, fingerprint uint64) ClientSend {
	p := message.ProducerID{Connection: idConnection, Session: int64(high), Value: int64(low)}
	return ClientSend{Destination: to,
		ID: message.MessageID{Producer: p, Sequence: int64(fingerprint)}}
}

// IsApplicationID reports whether s is a result of SendWithID.
func (s ClientSend) IsApplicationID() bool { return s.ID.Producer.Connection == idConnection }

// ApplicationID is the reverse of SendWithID.
func (s ClientSend) ApplicationID() (high, low, fingerprint uint64) {
	p := s.ID.Producer
	return uint64(p.Session), uint64(p.Value), uint64(s.ID.Sequence)
}

// IDQuestion queries whether a neighbour has stored a message with an id that an application set.
type IDQuestion struct {
	Send   ClientSend          // from SendWithID
	SentTo message.Destination // the destination as the client has named it
}

// IDAnswers combines the neighbours' answers to some IDQuestions. Each list has one element for
// each queried id.
type IDAnswers struct {
	StoredBy []message.BrokerID // a broker that has stored the id, or ""
	Unsure   []bool             // a broker has not answered, or may yet store the id
	// LastDepartureMs is the latest time at which a neighbour that may have the id, and is still
	// disconnected, has left, in ms since the epoch. It is 0 if there is no such neighbour.
	LastDepartureMs []int64
}

// NewIDAnswers returns the answers that no broker has any of n ids.
func NewIDAnswers(n int) IDAnswers {
	return IDAnswers{StoredBy: make([]message.BrokerID, n), Unsure: make([]bool, n),
		LastDepartureMs: make([]int64, n)}
}

// MaxInquiryHops limits Inquiry.Via and Inquiry.Asked.
const MaxInquiryHops = 16

const sendFormat = "%s %q %q %d %d %d"

// IsInquiry reports whether the Control has an Inquiry, which the broker handles, not the bridge.
func (q *Inquiry) IsInquiry() bool { return len(q.Via) > 0 }

// Fits reports whether the command is short enough for a ControlCommand.
func (c Control) Fits() bool { return len(c.Encode()) <= maxControlBytes }

func (q *Inquiry) encode(b *strings.Builder) {
	line := func(word, value string) { b.WriteString("\n" + word + " " + strconv.QuoteToASCII(value)) }
	for _, id := range q.Via {
		line("via", string(id))
	}
	if q.To != "" {
		line("to", string(q.To))
	}
	for _, id := range q.Asked {
		line("asked", string(id))
	}
	if q.User != "" {
		line("user", q.User)
	}
	for _, s := range q.Sends {
		p := s.ID.Producer
		fmt.Fprintf(b, "\nsent %s %+q %+q %d %d %d", kindWords[s.Destination.Kind],
			s.Destination.Name, string(p.Connection), p.Session, p.Value, s.ID.Sequence)
	}
}

// parseInquiry parses the leading lines of an inquiry, if any, and returns the remaining text.
func parseInquiry(text string) (q Inquiry, rest string, err error) {
	for {
		line, rest, _ := strings.Cut(text, "\n")
		word, value, _ := strings.Cut(line, " ")
		isOurs := word == "via" || (q.IsInquiry() && slices.Contains(inquiryWords, word))
		if !isOurs {
			return q, text, nil
		}
		if !q.set(word, value) {
			return q, "", message.Errorf(message.Protocol, "control command: invalid line %.40q", line)
		}
		text = rest
	}
}

var inquiryWords = []string{"to", "asked", "user", "sent"}

func (q *Inquiry) set(word, value string) (valid bool) {
	if word == "sent" {
		s, ok := parseSend(value)
		q.Sends = append(q.Sends, s)
		return ok && len(q.Sends) <= MaxControlKeys
	}
	text, err := strconv.Unquote(value)
	switch word {
	case "via":
		q.Via = append(q.Via, message.BrokerID(text))
	case "to":
		q.To = message.BrokerID(text)
	case "asked":
		q.Asked = append(q.Asked, message.BrokerID(text))
	case "user":
		q.User = text
	}
	return err == nil && max(len(q.Via), len(q.Asked)) <= MaxInquiryHops
}

func parseSend(text string) (s ClientSend, valid bool) {
	var word string
	p := &s.ID.Producer
	_, err := fmt.Sscanf(text, sendFormat, &word, &s.Destination.Name, &p.Connection, &p.Session,
		&p.Value, &s.ID.Sequence)
	kind := slices.Index(kindWords[:], word)
	if err != nil || kind <= 0 {
		return s, false
	}
	s.Destination.Kind = message.Kind(kind)
	return s, true
}
