package allbrokers

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strconv"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/export"
	"hopwire/internal/manage/operate"
)

// Exported is the result of an export.
type Exported struct {
	Coverage
	Scope
	Total int64 `json:"total"` // messages that were written
	// Repeated counts the messages that were on both ends of a bridge, and were written once.
	Repeated int64              `json:"repeated"`
	Brokers  manage.List[Share] `json:"brokers"`
}

// Export calls write with each matching message as a line of package export, broker after broker.
func (n *Network) Export(ctx context.Context, r SearchRequest,
	write func(broker string, line []byte) error,
) (*Exported, error) {
	if r.Anywhere {
		return n.exportAnywhere(ctx, r, write)
	}
	selected, err := r.selection()
	if err != nil {
		return nil, err
	}
	q, err := n.openFor(ctx, &r)
	if err != nil {
		return nil, err
	}
	result := &Exported{Consumed: r.Consumed}
	repeats := newRepeats(q)
	for _, b := range selected.among(q.holders()) {
		share := Share{From: From{b.name}}
		var writeErr error
		err := eachLine(ctx, b, "/messages/export?"+r.queryFor(b, selected), func(line []byte) error {
			isRepeat, err := repeats.has(b, line)
			switch {
			case err != nil:
				return err
			case isRepeat:
				result.Repeated++
				return nil
			}
			share.Total++
			writeErr = write(b.name, line)
			return writeErr
		})
		if writeErr != nil {
			return nil, writeErr
		}
		if err != nil && message.KindOf(err) != message.NotFound {
			q.fail(b, err)
		}
		if err == nil || share.Total > 0 {
			result.Total += share.Total
			result.Brokers = append(result.Brokers, share)
		}
	}
	if len(result.Brokers) == 0 && q.refusal != nil {
		return nil, q.refusal
	}
	result.Coverage = q.finish(ctx)
	return result, nil
}

// eachLine calls f with each whole line of an export. A line that reports a failure is an error.
func eachLine(ctx context.Context, api API, path string, f func(line []byte) error) error {
	body, err := api.Open(ctx, path, nil, "")
	if err != nil {
		return err
	}
	defer body.Close()
	unread := &io.LimitedReader{R: body}
	for lines := bufio.NewReader(unread); ; {
		unread.N = maxLineBytes
		line, err := lines.ReadBytes('\n')
		if err != nil && unread.N == 0 {
			return message.Errorf(message.Unavailable, "it has sent a line that is longer than a message")
		}
		if errors.Is(err, io.EOF) && len(line) == 0 {
			return nil
		}
		if err != nil {
			return errBrokenOff(err)
		}
		if why, failed := export.FailureOf(line); failed {
			return message.Errorf(message.Unavailable, "%s", why)
		}
		if err := f(line); err != nil {
			return err
		}
	}
}

// maxRemembered limits the messages that an export remembers to find repeats, in about 50 MB.
const maxRemembered = 1_000_000

// repeats finds the messages that two brokers have, because the sender keeps a forwarded message
// until the receiver has confirmed it.
type repeats struct {
	seen map[[16]byte]*broker // nil if no message can be on its way
}

// newRepeats looks for repeats only if messages are held or can cross a bridge. Otherwise equal ids
// belong to different messages, such as the dead letters of two subscribers of a topic.
func newRepeats(q *queue) *repeats {
	mayRepeat := slices.ContainsFunc(q.before, func(a answer[operate.Destination]) bool {
		return a.value.InFlight > 0 || (a.value.Networks > 0 && !a.value.Paused)
	})
	if len(q.before) < 2 || !mayRepeat {
		return &repeats{}
	}
	return &repeats{seen: map[[16]byte]*broker{}}
}

func (r *repeats) has(b *broker, line []byte) (bool, error) {
	if r.seen == nil {
		return false, nil
	}
	sum := sha256.Sum256([]byte(export.IdentityOf(line)))
	key := [16]byte(sum[:16])
	if first := r.seen[key]; first != nil {
		return first != b, nil
	}
	if len(r.seen) == maxRemembered {
		return false, message.Errorf(message.Limit, "the queue is in use and has more than %d messages,"+
			" so repeats cannot be found; pause it on all brokers, and disconnect its consumers",
			maxRemembered)
	}
	r.seen[key] = b
	return false, nil
}

// Mark is a line of an export with parts=true that is not a message. It has one of its fields.
type Mark struct {
	Broker string    `json:"hopwireBroker,omitempty"` // has the messages that follow
	Result *Exported `json:"hopwireResult,omitempty"` // ends the export
}

// ReadExport asks a broker for the export of a network, and calls read with each message.
//
// If read will end the export with an error at the nth message, stopAfter is n, and otherwise 0.
// The broker then stops there too, and does not fill the connection's buffers with more messages.
func ReadExport(ctx context.Context, api API, r SearchRequest, stopAfter uint,
	read func(broker string, line []byte) error,
) (*Exported, error) {
	query := r.Query()
	query.Set("parts", "true")
	if r.OnlyLocal {
		query.Set("local", "true")
	}
	if stopAfter > 0 {
		query.Set("stopAfter", strconv.FormatUint(uint64(stopAfter), 10))
	}
	var mark Mark
	err := eachLine(ctx, api, "/all/messages/export?"+query.Encode(), func(line []byte) error {
		if bytes.HasPrefix(line, []byte(`{"hopwire`)) {
			return json.Unmarshal(line, &mark)
		}
		return read(mark.Broker, line)
	})
	switch {
	case err != nil:
		return nil, err
	case mark.Result == nil:
		return nil, errBrokenOff(io.ErrUnexpectedEOF)
	}
	return mark.Result, nil
}
