//go:build !invariants

package disk

// invariants enables checks that cost a read per write. Build with -tags invariants.
const invariants = false
