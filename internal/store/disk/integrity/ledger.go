package integrity

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble assumes that a manifest record with a wrong checksum was cut off by a power failure. It
// ignores that record and all later ones, and deletes the tables that it then does not know. It
// also assumes that a missing write-ahead log never existed. Both would lose data silently.
//
// So the store keeps a ledger, the file "known". Before pebble learns that a sync has succeeded,
// the ledger records how far the manifest or log is durable, and which manifest is current. At
// Open, any difference within those lengths is damage. Only bytes beyond them can be a torn write.
//
// To save syncs, a log's entry lags: it is written at the log's first sync, whenever the log has
// doubled, and when it is closed. The exact length is in a tail record, which is written at every
// sync but synced only with the next entry. After a process crash the tail is exact. After a power
// failure it may be older, but is never ahead. The tail also holds the newest generation number, so
// that a damaged slot cannot pass for one that was being written.
//
// Each length comes with a checksum of the file up to that length. That detects a file from another
// store, or from an older copy of this one.

const (
	ledgerName = "known"      // in pebble's directory
	slotSize   = 4096         // two slots are written alternately, so that one is always intact
	tailOffset = 2 * slotSize // the offset of the tail record
	// The tail has its checksum, the log's number, length, the generation and the log's CRC.
	tailSize    = 32
	oldTailSize = 20 // the tail record of older versions
	ledgerLine  = "hopwire files "

	manifestPrefix = "MANIFEST-"
	markerPrefix   = "marker.manifest."
	logSuffix      = ".log"

	// A log's entry is renewed when the log has doubled, and grown by at least this much.
	minLogGrowth = 64 << 10
)

// LedgerState is the content of the ledger.
type LedgerState struct {
	generation uint64            // counts the writes of a slot
	current    string            // the manifest in use
	durable    map[string]extent // by file name, for manifests and logs
	tail       tailRecord
}

// extent is the durable prefix of a file.
type extent struct {
	size   int64
	sum    uint32 // CRC of the prefix
	summed bool   // sum is valid; older versions stored none
}

// with returns the extent after b is appended.
func (x extent) with(b []byte) extent {
	return extent{x.size + int64(len(b)), crc32.Update(x.sum, castagnoli, b), true}
}

// tailRecord is the durable extent of the log that is being written.
type tailRecord struct {
	num uint32
	extent
	generation uint64 // of the newest durable slot
}

// Ledger maintains the ledger file. It is safe for concurrent use.
type Ledger struct {
	mu sync.Mutex
	f  vfs.File
	LedgerState
}

// OpenLedger opens or creates the ledger file, and continues from state n.
func OpenLedger(fs vfs.FS, db string, n LedgerState) (*Ledger, error) {
	if n.durable == nil {
		n.durable = map[string]extent{}
	}
	name := fs.PathJoin(db, ledgerName)
	f, err := fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err != nil || info.Size() < tailOffset+tailSize {
		size := int64(0)
		if err == nil { // the file of an older version has no tail record
			size = info.Size()
		}
		_, err := f.WriteAt(make([]byte, tailOffset+tailSize-size), size)
		if err := errors.Join(err, f.Sync(), SyncDir(fs, db)); err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	return &Ledger{f: f, LedgerState: n}, nil
}

// change applies f to the state, and makes the result durable if f reports a change.
func (k *Ledger) change(f func(n *LedgerState) (changed bool)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !f(&k.LedgerState) {
		return
	}
	k.generation++
	slot := make([]byte, slotSize)
	copy(slot, k.text())
	// The file system does not return from a failed write; see package retryfs.
	_, _ = k.f.WriteAt(slot, int64(k.generation%2)*slotSize)
	_ = k.f.Sync()
	k.writeTail()
}

// setTail records how far the current log is synced, without syncing the ledger.
func (k *Ledger) setTail(num uint32, x extent) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.tail.num, k.tail.extent = num, x
	k.writeTail()
}

func (k *Ledger) writeTail() {
	k.tail.generation = k.generation
	_, _ = k.f.WriteAt(k.tail.append(nil), tailOffset)
}

func (l *tailRecord) append(b []byte) []byte {
	b = append(b, 0, 0, 0, 0)
	b = binary.BigEndian.AppendUint64(b, uint64(l.num))
	b = binary.BigEndian.AppendUint64(b, uint64(l.size))
	b = binary.BigEndian.AppendUint64(b, l.generation)
	b = binary.BigEndian.AppendUint32(b, l.sum)
	binary.BigEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	return b
}

// parseTail decodes a tail record. bad means that it is neither valid nor all zeros.
func parseTail(b []byte) (l tailRecord, bad bool) {
	has := func(size int) bool {
		return len(b) >= size && binary.BigEndian.Uint32(b) == crc32.Checksum(b[4:size], castagnoli)
	}
	intact := has(tailSize)
	if !intact && !has(oldTailSize) {
		return l, !allZero(b)
	}
	l.num = uint32(binary.BigEndian.Uint64(b[4:]))
	l.size = int64(binary.BigEndian.Uint64(b[12:]))
	l.summed = intact
	if intact {
		l.generation, l.sum = binary.BigEndian.Uint64(b[20:]), binary.BigEndian.Uint32(b[28:])
	}
	return l, false
}

// Close syncs and closes the ledger file. It accepts a nil Ledger.
func (k *Ledger) Close() error {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return errors.Join(k.f.Sync(), k.f.Close())
}

func (n *LedgerState) text() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s%d\ncurrent %s\n", ledgerLine, n.generation, n.current)
	// Newest first: if the slot ever overflowed, the oldest entries would be left out.
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(n.durable))) {
		x := n.durable[name]
		line := fmt.Sprintf("%s %d\n", name, x.size)
		if x.summed {
			line = fmt.Sprintf("%s %d %08x\n", name, x.size, x.sum)
		}
		if b.Len()+len(line) < slotSize-20 {
			b.WriteString(line)
		}
	}
	fmt.Fprintf(&b, "crc %08x\n", crc32.Checksum(b.Bytes(), castagnoli))
	return b.Bytes()
}

// parseSlot decodes one slot.
func parseSlot(slot []byte) (n LedgerState, ok bool) {
	text, sum, found := bytes.Cut(slot, []byte("\ncrc "))
	if !found || len(sum) < 8 {
		return n, false
	}
	text = append(slices.Clip(text), '\n')
	if want := fmt.Sprintf("%08x", crc32.Checksum(text, castagnoli)); string(sum[:8]) != want {
		return n, false
	}
	n.durable = map[string]extent{}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSuffix(line, "\n")
		name, value, _ := strings.Cut(line, " ")
		switch generation, isFirst := strings.CutPrefix(line, ledgerLine); {
		case isFirst:
			n.generation, _ = strconv.ParseUint(generation, 10, 64)
		case name == "current":
			n.current = value
		default:
			size, sum, summed := strings.Cut(value, " ")
			x := extent{summed: summed}
			x.size, _ = strconv.ParseInt(size, 10, 64) // the checksum was right
			u, _ := strconv.ParseUint(cmp.Or(sum, "0"), 16, 32)
			x.sum = uint32(u)
			n.durable[name] = x
		}
	}
	return n, true
}

// Opened is called with each file that pebble creates. It wraps a manifest or log, so that its
// syncs are recorded, and records a new marker's manifest as current.
func (k *Ledger) Opened(fs vfs.FS, path string, f vfs.File) (vfs.File, error) {
	name := filepath.Base(path)
	switch {
	case k == nil:
	case strings.HasPrefix(name, markerPrefix):
		if err := SyncDir(fs, fs.PathDir(path)); err != nil {
			return nil, errors.Join(err, f.Close())
		}
		k.change(func(n *LedgerState) bool {
			n.current = manifestOf(name)
			return true
		})
	case strings.HasPrefix(name, manifestPrefix), strings.HasSuffix(name, logSuffix):
		return &trackedFile{File: f, k: k, name: name}, nil
	}
	return f, nil
}

// BeforeCreate is called before a file is created or truncated. Pebble syncs a manifest's content
// before it creates the marker, but not its directory entry, so that is done here.
func (k *Ledger) BeforeCreate(fs vfs.FS, path string) error {
	k.BeforeRemove(path)
	if k == nil || !strings.HasPrefix(filepath.Base(path), markerPrefix) {
		return nil
	}
	return SyncDir(fs, fs.PathDir(path))
}

// BeforeRemove is called before a file is removed or renamed.
func (k *Ledger) BeforeRemove(path string) {
	if k == nil {
		return
	}
	name := filepath.Base(path)
	k.change(func(n *LedgerState) bool {
		_, was := n.durable[name]
		delete(n.durable, name)
		return was
	})
}

// manifestOf returns the manifest that a marker such as marker.manifest.000002.MANIFEST-000008
// names.
func manifestOf(marker string) string {
	return marker[strings.LastIndexByte(marker, '.')+1:]
}

// trackedFile is a manifest or log whose syncs are recorded in the ledger.
type trackedFile struct {
	vfs.File
	k    *Ledger
	name string

	mu       sync.Mutex
	now      extent
	safe     extent // the synced part
	recorded int64
}

// Write implements vfs.File. The checksum is computed first, because the underlying file may modify
// b. That file either writes all of b or stops the store.
func (f *trackedFile) Write(b []byte) (int, error) {
	now := f.written().with(b)
	n, err := f.File.Write(b)
	if err == nil {
		f.mu.Lock()
		f.now = now
		f.mu.Unlock()
	}
	return n, err
}

func (f *trackedFile) written() extent {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now
}

// Sync implements vfs.File.
func (f *trackedFile) Sync() error { return f.synced(f.written(), f.File.Sync()) }

// SyncData implements vfs.File.
func (f *trackedFile) SyncData() error { return f.synced(f.written(), f.File.SyncData()) }

// SyncTo implements vfs.File.
func (f *trackedFile) SyncTo(length int64) (bool, error) {
	x := f.written()
	full, err := f.File.SyncTo(length)
	if full && err == nil {
		return full, f.synced(x, nil)
	}
	return full, err
}

func (f *trackedFile) synced(x extent, err error) error {
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.safe = x
	if strings.HasSuffix(f.name, logSuffix) && f.recorded > 0 &&
		x.size < f.recorded+max(f.recorded, minLogGrowth) {
		f.k.setTail(fileNumber(f.name), x)
		return nil
	}
	f.record(x)
	return nil
}

// record writes the file's durable extent to a slot. The caller holds f.mu.
func (f *trackedFile) record(x extent) {
	if x.size <= f.recorded {
		return
	}
	f.recorded = x.size
	f.k.change(func(n *LedgerState) bool {
		n.durable[f.name] = x
		return true
	})
}

// Close implements vfs.File.
func (f *trackedFile) Close() error {
	f.mu.Lock()
	f.record(f.safe) // pebble syncs a log before it closes it
	f.mu.Unlock()
	return f.File.Close()
}
