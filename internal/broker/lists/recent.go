package lists

// Recent is a map that keeps the Size keys which were put last, and at most twice as many.
type Recent[K comparable, V any] struct {
	Size         int
	young, older map[K]V
}

// Put sets the value of a key, and makes the key the most recent one.
func (r *Recent[K, V]) Put(key K, value V) {
	if _, has := r.young[key]; !has && (r.young == nil || len(r.young) >= r.Size) {
		r.older = r.young
		r.young = map[K]V{}
	}
	r.young[key] = value
}

// Get returns the value of a key.
func (r *Recent[K, V]) Get(key K) (value V, ok bool) {
	if value, ok = r.young[key]; !ok {
		value, ok = r.older[key]
	}
	return value, ok
}
