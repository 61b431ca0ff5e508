package store

// Snapshot is the content of a store between two calls of Apply. It does not change, and does not
// hold up later writes. Its methods are those of Store, and one goroutine calls them.
type Snapshot interface {
	Headers() ([]Header, error)
	// MetaNames returns the names of all metadata entries, in order.
	MetaNames() ([]string, error)
	Meta(name string) ([]byte, error)
	RecordScanner
	Page(r PageRequest) ([]Stored, error)
	Dedup(dest DestID) (DedupState, error)
	JobReader
	// Close releases the snapshot. Until then the store cannot free the space of deleted messages.
	Close() error
}

// Snapshotter is a store that can be backed up while it is in use.
type Snapshotter interface {
	// Snapshot returns the content as it is now. Any goroutine may call it.
	Snapshot() (Snapshot, error)
}
