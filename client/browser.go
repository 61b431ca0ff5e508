package client

import (
	"context"
	"fmt"
	"io"

	"hopwire/openwire"
)

// Browser reads the messages of a queue without consuming them.
type Browser struct{ consumer *Consumer }

// Browser starts browsing a queue; a topic is an error. The browser sees roughly the messages that
// the queue holds now, within the broker's limits for browsers. The useful options are WithSelector
// and WithPrefetchSize.
func (s *Session) Browser(ctx context.Context, queue *Destination, opts ...ConsumerOption,
) (*Browser, error) {
	k, err := s.newConsumer(queue, true, opts)
	if err != nil {
		return nil, err
	}
	if isTopic(k.info.Destination) {
		return nil, fmt.Errorf("browser of %s: only queues can be browsed",
			FormatDestination(k.info.Destination))
	}
	if k.info.PrefetchSize == 0 {
		k.info.PrefetchSize = 1 // one message at a time, without the round trip of a pull
	}
	if err := k.register(ctx); err != nil {
		return nil, err
	}
	return &Browser{k}, nil
}

// Next waits for the next message, and returns io.EOF after the last. After a failover it returns
// ErrInterrupted: start a new browser.
func (b *Browser) Next(ctx context.Context) (*Message, error) {
	k := b.consumer
	for {
		m, over, err := b.take()
		if m != nil || err != nil {
			return m, err
		}
		if over {
			return nil, io.EOF
		}
		if err := k.pullIfNeeded(ctx); err != nil { // the broker's policy may have set prefetch 0
			return nil, err
		}
		if err := k.await(ctx); err != nil {
			return nil, err
		}
	}
}

func (b *Browser) take() (m *Message, over bool, err error) {
	k := b.consumer
	c := k.session.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if k.err != nil {
		return nil, false, k.err
	}
	if len(k.queue) == 0 {
		return nil, k.nulls > 0, nil
	}
	d := k.queue[0]
	k.queue = k.queue[1:]
	k.delivered = append(k.delivered, d)
	// The broker's policy may have lowered the prefetch without telling the client.
	if 2*len(k.delivered) >= int(k.info.PrefetchSize) || len(k.queue) == 0 {
		err = k.consumedLocked(k.delivered, openwire.AckStandard)
	}
	return d.received(), false, err
}

// Cut reports, after io.EOF, whether the queue's maxBrowsePageSize kept matching messages from the
// browser. known is false for brokers other than Hopwire, and if none of the next 1,000 messages
// matches but the queue has more.
func (b *Browser) Cut() (cut, known bool) {
	k := b.consumer
	c := k.session.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	return k.cut == cutPage, k.nulls > 0 && c.link != nil && c.link.isHopwire && k.cut <= cutPage
}

// MayBeCut reports, after io.EOF, that a Hopwire broker gave up searching beyond maxBrowsePageSize
// before it found a matching message or reached the end of the queue.
func (b *Browser) MayBeCut() bool {
	k := b.consumer
	c := k.session.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	return k.cut > cutPage
}

// cutPage is the value in a browser's final dispatch that means "there are more messages". A higher
// value means "there may be more".
const cutPage = 1

// Close ends browsing.
func (b *Browser) Close() error { return b.consumer.Close() }
