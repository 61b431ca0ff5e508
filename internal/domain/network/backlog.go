package network

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
)

// SendOrder orders the messages of a group that have taken different ways: by their timestamps, and
// within a millisecond by their producers' sequence numbers.
type SendOrder struct{ Time, Sequence int64 }

// SendOrderOf returns the place of a message.
func SendOrderOf(m *message.Message) SendOrder { return SendOrder{m.Timestamp, m.ID.Sequence} }

// Compare returns a negative number if a is earlier than b, and a positive one if it is later.
func (a SendOrder) Compare(b SendOrder) int {
	return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Sequence, b.Sequence))
}

// GroupBacklog says which messages of groups wait in one broker's queue for consumers elsewhere. It
// is sent in CapacityQuery.Backlog.
type GroupBacklog struct {
	Broker message.BrokerID
	Number int64 // higher in a later one of that broker
	Oldest map[Bucket]SendOrder
}

// backlogItemBytes is the size of a bucket and its SendOrder.
const backlogItemBytes = 17

// Encode returns "NUMBER BASE64 BROKER".
func (b GroupBacklog) Encode() string {
	var items []byte
	for i := range BucketCount {
		if o, ok := b.Oldest[Bucket(i)]; ok {
			items = append(items, byte(i))
			items = binary.BigEndian.AppendUint64(items, uint64(o.Time))
			items = binary.BigEndian.AppendUint64(items, uint64(o.Sequence))
		}
	}
	return fmt.Sprintf("%d %s %s", b.Number, base64.RawURLEncoding.EncodeToString(items), b.Broker)
}

// ParseGroupBacklog decodes the result of Encode, and reports whether text is one.
func ParseGroupBacklog(text string) (b GroupBacklog, ok bool) {
	fields := strings.SplitN(text, " ", 3)
	if len(fields) < 3 {
		return b, false
	}
	number, numberErr := strconv.ParseInt(fields[0], 10, 64)
	items, itemsErr := base64.RawURLEncoding.DecodeString(fields[1])
	if numberErr != nil || itemsErr != nil || len(items)%backlogItemBytes != 0 {
		return b, false
	}
	b = GroupBacklog{Broker: message.BrokerID(fields[2]), Number: number,
		Oldest: map[Bucket]SendOrder{}}
	for ; len(items) > 0; items = items[backlogItemBytes:] {
		b.Oldest[Bucket(items[0])] = SendOrder{Time: int64(binary.BigEndian.Uint64(items[1:])),
			Sequence: int64(binary.BigEndian.Uint64(items[9:]))}
	}
	return b, true
}
