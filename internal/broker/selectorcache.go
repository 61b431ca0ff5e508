package broker

import (
	"cmp"
	"strings"

	"hopwire/internal/broker/virtual"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/store"
)

// metaSelectors is the name under which the store keeps the selector cache.
const metaSelectors = "selectorCache"

func cachedSelectors(st Facts) (virtual.Cache, error) {
	text, err := st.Meta(metaSelectors)
	if err != nil {
		return nil, err
	}
	return virtual.DecodeCache(text)
}

// selectorCache lets a selectorAware virtual topic feed a queue whose consumers are away
// (virtualSelectorCacheBrokerPlugin). It is empty without the plugin.
type selectorCache struct {
	virtual.Cache
	unsaved bool
}

// restoreSelectors takes over the selectors of the queues that are there.
func (b *Broker) restoreSelectors() {
	b.selectors.Cache = virtual.Cache{}
	for name, list := range b.opt.CachedSelectors {
		if b.cachesFor(message.Destination{Kind: message.Queue, Name: name}) {
			b.selectors.Cache[name] = list
		} else {
			b.saveSelectors()
		}
	}
}

func (b *Broker) cachesFor(queue message.Destination) bool {
	if b.opt.Virtual.Cache == nil || b.find(queue) == nil {
		return false
	}
	f := b.virtual.Feeder(queue)
	return f != nil && f.SelectorAware
}

// cacheSelectors notes what a consumer selects, or those behind a bridge's subscription.
func (b *Broker) cacheSelectors(info *message.ConsumerInfo, behind network.Selectors) {
	if b.opt.Virtual.Cache == nil {
		return
	}
	texts, _ := behind.Split() // what cannot be read counts as anything
	if len(texts) == 0 {
		texts = []string{info.Selector}
	}
	for _, queue := range info.Destination.Split() {
		for _, text := range texts {
			if b.cachesFor(queue) && b.selectors.Note(b.opt.Virtual.Cache, queue.Name, text) {
				b.saveSelectors()
			}
		}
	}
}

// uncacheSelectors is for the end of what cacheSelectors was told of.
func (b *Broker) uncacheSelectors(info *message.ConsumerInfo) {
	if b.opt.Virtual.Cache == nil || info.Selector != "" {
		return
	}
	for _, queue := range info.Destination.Split() {
		if b.cachesFor(queue) && b.selectors.PlainLeft(b.opt.Virtual.Cache, queue.Name) {
			b.saveSelectors()
		}
	}
}

// forgetSelectors is for a destination that goes.
func (b *Broker) forgetSelectors(name message.Destination) {
	if name.Kind == message.Queue && b.selectors.Cache[name.Name] != nil {
		delete(b.selectors.Cache, name.Name)
		b.saveSelectors()
	}
}

// saveSelectors writes the cache, once for all changes of a turn.
func (b *Broker) saveSelectors() {
	if c := &b.selectors; !c.unsaved {
		c.unsaved = true
		b.env.Soon(func() {
			c.unsaved = false
			b.journal.add(store.Op{Kind: store.PutMeta, Name: metaSelectors, Value: c.Encode()})
		})
	}
}

// remarkOn tells what is cached of a queue; "" for nothing.
func (c *selectorCache) remarkOn(queue string) string {
	var texts []string
	for _, s := range c.Cache[queue] {
		texts = append(texts, cmp.Or(s.Text(), "everything"))
	}
	if len(texts) == 0 {
		return ""
	}
	return " or the cached selectors " + strings.Join(fewOf(texts), " | ")
}
