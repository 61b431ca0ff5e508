package kahadb

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
)

const indexName = "db.data"

// The index versions that introduced each feature.
const (
	indexAckLists     = 4 // ActiveMQ 5.6; older ones are not read
	indexSubLocations = 5
	indexRecordSizes  = 6
	indexStatistics   = 7
	indexNewest       = indexStatistics
)

// indexReader fills a store from its index.
type indexReader struct {
	*pageFile
	store   *store
	version uint32
}

// readIndex loads a store's state from the index at path. If the index is unusable, missing says
// why.
func (s *store) readIndex(path string) (missing string, err error) {
	p, err := openPageFile(path)
	if p == nil {
		return "is missing", err
	}
	defer p.close()
	c := p.value(0)
	c.uint32() // open or closed
	root, checkpoint, firstOpen := c.int64(), c.optionalLocation(), c.optionalLocation()
	x := indexReader{pageFile: p, store: s, version: 1}
	if len(c.rest) > 0 {
		c.optionalLocation() // the producer audit
	}
	if len(c.rest) > 0 {
		x.version = c.uint32()
	}
	switch {
	case p.err != nil:
	case x.version < indexAckLists:
		return "is older than ActiveMQ 5.6", nil
	case x.version > indexNewest:
		p.fail(fmt.Sprintf("it has version %d, and Hopwire reads up to %d", x.version, indexNewest))
	}
	walkTree(p, root, (*cursor).text, x.destination)
	if p.err != nil {
		clear(s.destinations)
		return "is damaged", p.err
	}
	s.checkpoint, s.firstOpen = checkpoint, firstOpen
	return "", nil
}

// destination reads one destination. key has the form "KIND:NAME", where KIND is a number.
func (x *indexReader) destination(key string, c *cursor) {
	number, name, _ := strings.Cut(key, ":")
	n, err := strconv.ParseUint(number, 10, 2)
	if err != nil {
		x.fail("a destination has an unknown type")
		return
	}
	d := x.store.destination(message.Destination{Kind: destinationKinds[n], Name: name})
	normal := c.int64()
	c.take(16) // skip the roots of the trees by location and by id
	var subscriptions, pending, since int64 = noPage, noPage, noPage
	if topic := c.bool(); topic {
		subscriptions = c.int64()
		c.int64() // skip the root of the last acknowledgements
		pending = c.int64()
		if x.version >= indexSubLocations {
			since = c.int64()
		}
	}
	low, high := c.int64(), c.int64()
	if x.version >= indexStatistics {
		c.int64()
	}
	for _, root := range []int64{low, normal, high} { // a tree for each range of priorities
		x.messages(d, root)
	}
	if subscriptions != noPage {
		x.subscriptions(d, subscriptions, pending, since)
	}
}

func (x *indexReader) messages(d *Destination, root int64) {
	last := int64(-1)
	walkTree(x.pageFile, root, (*cursor).int64, func(order int64, c *cursor) {
		e := &Entry{order: order, id: keyOf(c.utf8()), at: c.location()}
		if x.version >= indexRecordSizes {
			c.uint32()
		}
		if order <= last {
			x.fail("the messages of " + d.Name.String() + " are out of order")
		}
		last, d.next = order, max(d.next, order+1)
		if d.entries[e.id] == nil {
			d.entries[e.id] = e
		}
	})
}

func (x *indexReader) subscriptions(d *Destination, definitions, pending, since int64) {
	walkTree(x.pageFile, definitions, (*cursor).text, func(key string, c *cursor) {
		if err := d.subscribe(key, c.framed().data[fieldDefinition], 0); err != nil {
			x.fail(err.Error())
		}
	})
	walkList(x.pageFile, since, func(key string, c *cursor) {
		if at, sub := c.location(), d.subscriptions[key]; sub != nil {
			sub.since = at
		}
	})
	entries := d.sorted()
	walkList(x.pageFile, pending, func(key string, c *cursor) {
		sub, end := d.subscriptions[key], int64(-1)
		for n := c.uint32(); n > 0 && x.err == nil; n-- {
			isRange, first := c.bool(), c.int64()
			last := first
			if isRange {
				last = c.int64()
			}
			i, _ := slices.BinarySearchFunc(entries, max(first, end), func(e *Entry, order int64) int {
				return cmp.Compare(e.order, order)
			})
			for ; sub != nil && i < len(entries) && entries[i].order <= last; i++ {
				entries[i].waiting.add(sub.slot)
			}
			end = max(end, last)
		}
	})
	for _, e := range entries {
		d.release(e)
	}
}
