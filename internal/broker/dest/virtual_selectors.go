package dest

import (
	"slices"

	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// MetaSelectors is the metadata record of the virtualSelectorCacheBrokerPlugin.
const MetaSelectors = "selectorCache"

// ReadCachedSelectors reads the selector cache from a store.
func ReadCachedSelectors(st journal.MetaReader) (virtual.Cache, error) {
	text, err := st.Meta(MetaSelectors)
	if err != nil {
		return nil, err
	}
	return virtual.DecodeCache(text)
}

// restoreSelectors keeps the stored selectors of the queues that still need them.
func (r *Registry) restoreSelectors() {
	r.virtual.selectors = virtual.Cache{}
	for name, selectors := range r.cfg.CachedSelectors {
		if r.cachesSelectors(message.Destination{Kind: message.Queue, Name: name}) {
			r.virtual.selectors[name] = selectors
		} else {
			r.saveSelectors()
		}
	}
}

func (r *Registry) cachesSelectors(name message.Destination) bool {
	if r.cfg.Virtual.Cache == nil || !r.Exists(name) {
		return false
	}
	topic := r.virtual.table.Feeder(name)
	return topic != nil && topic.SelectorAware
}

// CachedSelectors returns the cached selectors of a queue.
func (r *Registry) CachedSelectors(queueName string) (texts []string) {
	for _, s := range r.virtual.selectors[queueName] {
		texts = append(texts, s.Text())
	}
	return texts
}

// CacheSelectors records the selector of a new consumer or, for a bridge, those of the remote
// consumers.
func (r *Registry) CacheSelectors(info *message.ConsumerInfo, remote network.Selectors) {
	plugin := r.cfg.Virtual.Cache
	if plugin == nil {
		return
	}
	texts, _ := remote.Split() // an unreadable list counts as no selector
	if len(texts) == 0 {
		texts = []string{info.Selector}
	}
	for _, q := range info.Destination.Split() {
		for _, text := range texts {
			if r.cachesSelectors(q) && r.virtual.selectors.Note(plugin, q.Name, text) {
				r.saveSelectors()
				r.selectorsCached(q)
			}
		}
	}
}

func (r *Registry) selectorsCached(queue message.Destination) {
	r.Find(queue).IsKnown = false
	r.Events.SelectorsCached.Notify(queue)
}

// IsFedWithoutConsumer reports whether the brokers that know a queue give it the messages for a
// selector, also while it has no consumer.
func (r *Registry) IsFedWithoutConsumer(queue message.Destination, selector string) bool {
	topic := r.virtual.table.Feeder(queue)
	if topic == nil || r.cfg.Virtual.Demand {
		return false
	}
	return !topic.SelectorAware || slices.Contains(r.CachedSelectors(queue.Name), selector)
}

// MergeSelectors adds a peer's cached selectors of a queue, and reports whether the cache has
// changed. With singleSelectorPerDestination they replace the queue's own if they are later.
func (r *Registry) MergeSelectors(queue message.Destination, texts []string,
	areLater bool) (changed bool) {
	if len(texts) == 0 || !r.cachesSelectors(queue) {
		return false
	}
	plugin, cache := r.cfg.Virtual.Cache, r.virtual.selectors
	if plugin.Single && len(cache[queue.Name]) > 0 {
		if !areLater {
			return false
		}
		r.forgetSelectors(queue)
	}
	for _, text := range texts {
		if cache.Note(plugin, queue.Name, text) {
			changed = true
			r.saveSelectors()
		}
	}
	return changed
}

// UncacheSelectors is called when a consumer that was passed to CacheSelectors closes.
func (r *Registry) UncacheSelectors(info *message.ConsumerInfo) {
	plugin := r.cfg.Virtual.Cache
	if plugin == nil || info.Selector != "" {
		return
	}
	for _, q := range info.Destination.Split() {
		if r.cachesSelectors(q) && r.virtual.selectors.PlainLeft(plugin, q.Name) {
			r.saveSelectors()
			r.selectorsCached(q)
		}
	}
}

func (r *Registry) forgetSelectors(name message.Destination) {
	if name.Kind == message.Queue && r.virtual.selectors[name.Name] != nil {
		delete(r.virtual.selectors, name.Name)
		r.saveSelectors()
	}
}

// saveSelectors stores the cache once for all changes of a loop iteration.
func (r *Registry) saveSelectors() {
	if v := &r.virtual; !v.unsaved {
		v.unsaved = true
		r.rt.Soon(func() {
			v.unsaved = false
			r.journal.PutMeta(MetaSelectors, v.selectors.Encode())
		})
	}
}
