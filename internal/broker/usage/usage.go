// Package usage accounts memory against limits. Accounts form a tree: bytes charged to a
// destination are also charged to its broker.
package usage

// Usage is an account in bytes, with an optional limit and an optional parent.
type Usage struct {
	parent *Usage
	used   int64
	limit  int64 // 0 means no limit of its own
}

// New returns an empty account. A limitBytes of 0 means no limit of its own.
func New(parent *Usage, limitBytes int64) *Usage {
	return &Usage{parent: parent, limit: limitBytes}
}

// Add charges n bytes to the account and its ancestors. A negative n releases bytes.
func (u *Usage) Add(n int64) {
	for ; u != nil; u = u.parent {
		u.used += n
	}
}

// Used returns the bytes charged.
func (u *Usage) Used() int64 { return u.used }

// Limit returns the account's own limit in bytes, or 0.
func (u *Usage) Limit() int64 { return u.limit }

// SetLimit changes the account's own limit; 0 removes it.
func (u *Usage) SetLimit(bytes int64) { u.limit = bytes }

// Full reports whether the account or an ancestor has reached its limit.
func (u *Usage) Full() bool { return u.Beyond(0) }

// Beyond reports whether the account or an ancestor exceeds its limit by at least bytes.
func (u *Usage) Beyond(bytes int64) bool {
	for ; u != nil; u = u.parent {
		if u.limit > 0 && u.used-bytes >= u.limit {
			return true
		}
	}
	return false
}

// Percent returns the bytes used as a percentage of the nearest limit, or 0 if there is no limit.
func (u *Usage) Percent() int {
	for v := u; v != nil; v = v.parent {
		if v.limit > 0 {
			return int(u.used * 100 / v.limit)
		}
	}
	return 0
}
