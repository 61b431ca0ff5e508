package network

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
)

// ControlKind is the kind of a Control.
type ControlKind uint8

// The kinds of control commands.
const (
	// Ask queries which messages in Control.Keys the peer has stored durably. The peer first closes
	// the asker's connections that are not in Control.Links, and then sends Known with the same ID.
	Ask ControlKind = iota + 1
	// Known answers an Ask with one flag per key, in the same order.
	Known
	// Later means that the answer to an Ask is delayed, because the messages are not on disk yet. It
	// is sent every LaterEvery, and only to askers that set Seen.
	Later
)

// LaterEvery is the interval between Later commands.
const LaterEvery = 10 * time.Second

var controlWords = [...]string{Ask: "ask", Known: "known", Later: "later"}

// Control is a command of the protocol that Hopwire brokers speak in addition to OpenWire. It is
// sent as the text of a ControlCommand, and only if both peers announced a HopwireLevel.
//
//	hopwire/1 ask 7
//	link "ID:a-1:2"
//	queue "orders.in" <key><key>…
//	hopwire/1 later 7
//	hopwire/1 known 7 0110
//
// The first line of an Ask or a Known may end with the word "seen" (see Seen). Before that word, an
// Ask may have "ways=" and a path hash of eight hexadecimal digits for each key.
// Keys are unpadded URL base64, 22 characters each. Inquiry has further lines.
type Control struct {
	Kind  ControlKind
	ID    uint64
	Links []message.ConnectionID // the asker's connections on the peer; empty closes none
	Keys  []InDoubtKey
	Known []bool
	// Seen, in an Ask, means that the asker understands Seen in the answer. In a Known, it means that
	// a client may have received a message that the peer, after a crash, no longer has.
	Seen bool

	Inquiry
}

// Limits of one Control. OpenWire stores the length of a string in 16 bits.
const (
	MaxControlKeys  = 500
	MaxControlLinks = 64
	maxControlBytes = 60_000
	linkWord        = "link "
	seenWord        = "seen"
	pathHashesWord  = "ways="
	keyChars        = 22
	pathHashChars   = 8
	controlPrefix   = "hopwire/"
	controlVersion  = "1"
)

var kindWords = [...]string{message.Queue: "queue", message.Topic: "topic",
	message.TempQueue: "temp-queue", message.TempTopic: "temp-topic"}

// KeysThatFit returns how many of the first keys fit in one Control together with links. The result
// is at most MaxControlKeys, and at least 1 unless keys is empty.
func KeysThatFit(links []message.ConnectionID, keys []InDoubtKey) int {
	size := 64
	for _, l := range links {
		size += len(strconv.QuoteToASCII(string(l))) + len(linkWord) + 1
	}
	for i, k := range keys {
		if i == 0 || k.Destination != keys[i-1].Destination {
			size += len(strconv.QuoteToASCII(k.Destination.Name)) + 16
		}
		size += keyChars + pathHashChars
		if i > 0 && (i == MaxControlKeys || size > maxControlBytes) {
			return i
		}
	}
	return len(keys)
}

// LinksFit reports whether these links leave enough space for keys in a Control.
func LinksFit(links []message.ConnectionID) bool {
	size := 0
	for _, l := range links {
		size += len(strconv.QuoteToASCII(string(l)))
	}
	return len(links) <= MaxControlLinks && size < maxControlBytes/4
}

// Encode returns the text of the command.
func (c Control) Encode() string {
	var b strings.Builder
	b.WriteString(controlPrefix + controlVersion + " " + controlWords[c.Kind] + " ")
	b.WriteString(strconv.FormatUint(c.ID, 10))
	if c.Kind == Known {
		b.WriteByte(' ')
		for _, k := range c.Known {
			if k {
				b.WriteByte('1')
			} else {
				b.WriteByte('0')
			}
		}
	}
	if slices.ContainsFunc(c.Keys, func(k InDoubtKey) bool { return k.PathHash != 0 }) {
		b.WriteString(" " + pathHashesWord)
		for _, k := range c.Keys {
			fmt.Fprintf(&b, "%0*x", pathHashChars, k.PathHash)
		}
	}
	if c.Seen {
		b.WriteString(" " + seenWord)
	}
	c.encode(&b)
	for _, l := range c.Links {
		b.WriteString("\n" + linkWord + strconv.QuoteToASCII(string(l)))
	}
	for i, k := range c.Keys {
		if i == 0 || k.Destination != c.Keys[i-1].Destination {
			b.WriteString("\n" + kindWords[k.Destination.Kind] + " ")
			b.WriteString(strconv.QuoteToASCII(k.Destination.Name) + " ")
		}
		b.WriteString(base64.RawURLEncoding.EncodeToString(k.Key[:]))
	}
	return b.String()
}

// ParseControl decodes the text of a ControlCommand. Errors have kind message.Protocol.
func ParseControl(text string) (Control, error) {
	head, rest, _ := strings.Cut(text, "\n")
	f := strings.Split(head, " ")
	if len(f) < 3 || f[0] != controlPrefix+controlVersion {
		return Control{}, message.Errorf(message.Protocol,
			"control command: %.40q is not part of version %s of the Hopwire bridge protocol",
			head, controlVersion)
	}
	id, err := strconv.ParseUint(f[2], 10, 64)
	if err != nil {
		return Control{}, message.Errorf(message.Protocol, "control command: id %.40q: %w", f[2], err)
	}
	c := Control{ID: id, Seen: len(f) > 3 && f[len(f)-1] == seenWord}
	if c.Inquiry, rest, err = parseInquiry(rest); err != nil {
		return Control{}, err
	}
	switch f[1] {
	case "known":
		c.Kind = Known
		if len(f) != 4 && (len(f) != 5 || !c.Seen) {
			return Control{}, message.Errorf(message.Protocol, `control command: "known" has no flags`)
		}
		c.Known, err = parseFlags(f[3])
	case "later":
		c.Kind = Later
	case "ask":
		c.Kind = Ask
		if len(c.Sends) > 0 && rest == "" {
			break
		}
		if c.Links, rest, err = parseLinks(rest); err == nil {
			c.Keys, err = parseKeys(rest)
		}
		if err == nil && len(f) > 3 && strings.HasPrefix(f[3], pathHashesWord) {
			err = parsePathHashes(f[3][len(pathHashesWord):], c.Keys)
		}
	default:
		err = message.Errorf(message.Protocol, "control command: unknown word %.40q", f[1])
	}
	return c, err
}

func parsePathHashes(text string, keys []InDoubtKey) error {
	if len(text) != len(keys)*pathHashChars {
		return message.Errorf(message.Protocol, "control command: %d digits of path hashes for %d"+
			" keys", len(text), len(keys))
	}
	for i := range keys {
		hash, err := strconv.ParseUint(text[i*pathHashChars:][:pathHashChars], 16, 32)
		if err != nil {
			return message.Errorf(message.Protocol, "control command: path hash: %w", err)
		}
		keys[i].PathHash = uint32(hash)
	}
	return nil
}

func parseFlags(text string) ([]bool, error) {
	if len(text) > MaxControlKeys {
		return nil, message.Errorf(message.Protocol,
			"control command: %d flags, the limit is %d", len(text), MaxControlKeys)
	}
	out := make([]bool, len(text))
	for i := range len(text) {
		if text[i] != '0' && text[i] != '1' {
			return nil, message.Errorf(message.Protocol, "control command: invalid flag %q", text[i])
		}
		out[i] = text[i] == '1'
	}
	return out, nil
}

func parseLinks(text string) ([]message.ConnectionID, string, error) {
	var out []message.ConnectionID
	for strings.HasPrefix(text, linkWord) {
		line, rest, _ := strings.Cut(text, "\n")
		id, err := strconv.Unquote(line[len(linkWord):])
		if err != nil || id == "" || len(out) == MaxControlLinks {
			return nil, "", message.Errorf(message.Protocol, "control command: invalid line %.40q", line)
		}
		out, text = append(out, message.ConnectionID(id)), rest
	}
	return out, text, nil
}

func parseKeys(text string) ([]InDoubtKey, error) {
	var out []InDoubtKey
	for line := range strings.SplitSeq(text, "\n") {
		d, keys, ok := parseKeyLine(line)
		if !ok || keys == "" || len(keys)%keyChars != 0 {
			return nil, message.Errorf(message.Protocol, "control command: invalid line %.40q", line)
		}
		if len(out)+len(keys)/keyChars > MaxControlKeys {
			return nil, message.Errorf(message.Protocol,
				"control command: more than %d keys", MaxControlKeys)
		}
		for ; keys != ""; keys = keys[keyChars:] {
			k := InDoubtKey{Destination: d}
			raw, err := base64.RawURLEncoding.DecodeString(keys[:keyChars])
			if err != nil || len(raw) != len(k.Key) {
				return nil, message.Errorf(message.Protocol,
					"control command: invalid key %.40q", keys[:keyChars])
			}
			copy(k.Key[:], raw)
			out = append(out, k)
		}
	}
	return out, nil
}

func parseKeyLine(line string) (d message.Destination, keys string, ok bool) {
	word, rest, _ := strings.Cut(line, " ")
	kind := slices.Index(kindWords[:], word)
	quoted, err := strconv.QuotedPrefix(rest)
	if err != nil || kind <= 0 {
		return d, "", false
	}
	name, err := strconv.Unquote(quoted)
	keys, ok = strings.CutPrefix(rest[len(quoted):], " ")
	return message.Destination{Kind: message.Kind(kind), Name: name}, keys, ok && err == nil
}

// TimeRequest is the text of a ControlCommand that asks a Hopwire peer for its time. It is sent
// only to a peer whose handshake included a clock, and is answered at once with TimeReply.
const TimeRequest = controlPrefix + controlVersion + " time"

// TimeReply returns the answer to TimeRequest; wall is in Unix milliseconds.
func TimeReply(wall int64) string { return TimeRequest + " " + strconv.FormatInt(wall, 10) }

// ParseTimeReply decodes a TimeReply.
func ParseTimeReply(text string) (wall int64, ok bool) {
	number, ok := strings.CutPrefix(text, TimeRequest+" ")
	if !ok {
		return 0, false
	}
	wall, err := strconv.ParseInt(number, 10, 64)
	return wall, err == nil
}
