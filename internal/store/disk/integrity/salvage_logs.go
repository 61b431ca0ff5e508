package integrity

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// RecoveredFS presents a damaged database directory to pebble with the damage corrected or hidden.
// It changes nothing on the disk.
type RecoveredFS struct {
	vfs.FS
	mem    *vfs.MemFS        // holds the corrected files
	shown  map[string]string // from a path to its replacement in mem
	added  []string          // names that are listed although they do not exist
	hidden []string
	sizes  map[string]int64  // table sizes according to the manifest, by path
	tails  map[string][]byte // bytes that appear after a table's own, by path
	logs   []string          // paths of the needed logs, oldest first

	WritesLost   bool // writes are or may be lost
	ManifestLost bool // the manifest is incomplete or not the newest
}

// Open implements vfs.FS.
func (fs *RecoveredFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if in, ok := fs.shown[name]; ok {
		return fs.mem.Open(in)
	}
	if fs.isHidden(name) {
		return nil, errHidden
	}
	f, err := fs.FS.Open(name, opts...)
	if tail, ok := fs.tails[name]; ok && err == nil {
		return withTail(f, tail), nil
	}
	return f, err
}

// List implements vfs.FS.
func (fs *RecoveredFS) List(dir string) ([]string, error) {
	names, err := fs.FS.List(dir)
	names = slices.DeleteFunc(names, func(name string) bool {
		return slices.Contains(fs.hidden, name)
	})
	return append(names, fs.added...), err
}

// Logs returns the paths of the needed write-ahead logs, oldest first.
func (fs *RecoveredFS) Logs() []string { return fs.logs }

// ShowTail makes a table appear with a new index and footer after its own bytes.
func (fs *RecoveredFS) ShowTail(path string, tail []byte) { fs.tails[path] = tail }

// Stat implements vfs.FS. After ShowSizes, a table has the size that the manifest expects.
func (fs *RecoveredFS) Stat(name string) (vfs.FileInfo, error) {
	if in, ok := fs.shown[name]; ok {
		return fs.mem.Stat(in)
	}
	if fs.isHidden(name) {
		return nil, errHidden
	}
	info, err := fs.FS.Stat(name)
	if size, ok := fs.sizes[name]; ok && err == nil {
		return tailedInfo{info, size}, nil
	}
	return info, err
}

// ShowSizes makes the tables that pebble refused for their size appear with the size that the
// manifest expects. It reports whether the error named any.
func (fs *RecoveredFS) ShowSizes(refusal error) bool {
	found := sizeMismatch.FindAllStringSubmatch(refusal.Error(), -1)
	for _, part := range found {
		size, _ := strconv.ParseInt(part[2], 10, 64)
		fs.sizes[part[1]] = size
	}
	return len(found) > 0
}

// sizeMismatch matches pebble's error for a table of the wrong size.
var sizeMismatch = regexp.MustCompile(
	`object size mismatch \(([^\n]*?)\): \d+ \(disk\) != (\d+) \(MANIFEST\)`)

func (fs *RecoveredFS) isHidden(path string) bool {
	return slices.Contains(fs.hidden, fs.PathBase(path))
}

// errHidden is the error for a hidden file. It looks like that for a missing one.
var errHidden error = &os.PathError{Op: "open", Path: "not a regular file", Err: os.ErrNotExist}

// show replaces the content of a file.
func (fs *RecoveredFS) show(path string, data []byte) error {
	in := fmt.Sprintf("f%d", len(fs.shown))
	f, err := fs.mem.Create(in, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if _, err := f.Write(data); err != nil {
		return err
	}
	fs.shown[path] = in
	return f.Close()
}

// Recover checks the manifest and the logs, and returns a view in which they are readable, with
// lines for the repair's report.
func Recover(fs vfs.FS, db string) (*RecoveredFS, []string, error) {
	out := &RecoveredFS{FS: fs, mem: vfs.NewMem(), shown: map[string]string{},
		sizes: map[string]int64{}, tails: map[string][]byte{}}
	s, err := scanDir(fs, db)
	if err != nil {
		return nil, nil, err
	}
	found, err := findProblems(fs, db, &s)
	if err != nil {
		return nil, nil, err
	}
	for _, t := range s.irregular {
		out.hidden = append(out.hidden, t.file)
	}
	var report []string
	current := s.current
	if best := bestManifest(fs, db, &s); best != current {
		current = best
		out.added = append(out.added, fmt.Sprintf("%s%06d.%s", markerPrefix, lastMarker, current))
	}
	out.ManifestLost = current == "" || s.ledger.current != "" && current != s.ledger.current
	if !slices.ContainsFunc(s.names, func(name string) bool {
		return strings.HasPrefix(name, formatMarker)
	}) {
		report = append(report, DB+"/"+formatMarker+"* is missing")
		out.added = append(out.added, fmt.Sprintf("%s%06d.%03d", formatMarker, lastMarker,
			pebble.FormatValueSeparation)) // it can read the lower ones
	}
	if name, why := BadOptions(fs, db); why != nil {
		report = append(report, fmt.Sprintf("%s/%s is damaged", DB, name))
		out.hidden = append(out.hidden, name)
	}
	out.WritesLost = out.ManifestLost && current != "" || s.noLedger != ""
	var manifest logFixer
	if current != "" {
		manifest, err = out.recoverFile(db, current, logFixer{durable: s.ledger.durable[current]}, false)
	}
	if err != nil {
		return nil, nil, err
	}
	out.ManifestLost = out.ManifestLost || manifest.stopped || manifest.isWrongFile()
	out.WritesLost = out.WritesLost || manifest.isWrongFile()
	below := uint64(0)
	if !manifest.isWrongFile() {
		below = flushedBelow(manifest.data)
	}
	var first []string
	for _, x := range withoutFlushed(found, below) {
		first = append(first, x.describe())
	}
	report = append(append(first, report...), manifest.report...)
	more, err := out.recoverLogs(db, &s, below)
	return out, append(report, more...), err
}

// lastMarker is the number of the markers that Recover adds. Pebble uses the highest one.
const lastMarker = 999999

// recoverLogs recovers the logs that are still needed.
func (fs *RecoveredFS) recoverLogs(db string, s *dirScan, below uint64) (report []string,
	err error) {
	logs := slices.DeleteFunc(slices.Clone(s.names), func(name string) bool {
		return !strings.HasSuffix(name, logSuffix) || isFlushed(name, below)
	})
	for name := range s.ledger.durable {
		needed := strings.HasSuffix(name, logSuffix) && !isFlushed(name, below)
		fs.WritesLost = fs.WritesLost || needed && !slices.Contains(s.names, name)
	}
	for i, name := range logs {
		fixer := logFixer{num: fileNumber(name), durable: s.ledger.durable[name]}
		m, err := fs.recoverFile(db, name, fixer, i < len(logs)-1)
		if err != nil {
			return nil, err
		}
		if m.isWrongFile() { // it may belong to another store
			fs.WritesLost = true
			fs.hidden = append(fs.hidden, name)
			continue
		}
		fs.logs = append(fs.logs, fs.PathJoin(db, name))
		report = append(report, m.report...)
	}
	return report, nil
}

// recoverFile recovers a log or manifest, and shows the corrected content if it was damaged. For
// strict, see logFixer.rewrite.
func (fs *RecoveredFS) recoverFile(db, name string, m logFixer, strict bool) (logFixer, error) {
	path := fs.PathJoin(db, name)
	data, err := Read(fs.FS, path)
	if Missing(err) {
		return m, nil
	}
	if err != nil {
		return m, err
	}
	m.data = data
	if m.num > 0 {
		m.rewrite(strict)
	} else {
		m.fixBits()
	}
	fs.WritesLost = fs.WritesLost || len(m.gaps) > 0 || int64(len(data)) < m.durable.size
	if m.changed && !m.isWrongFile() {
		m.report = []string{m.describe(name)}
		err = fs.show(path, m.data)
	}
	return m, err
}

// bestManifest chooses the manifest to read: the ledger's current one if it exists and is newer
// than the marked one, else the marked one, else the newest that has a record.
func bestManifest(fs vfs.FS, db string, s *dirScan) string {
	if n := &s.ledger; fileNumber(n.current) > fileNumber(s.current) &&
		slices.Contains(s.names, n.current) {
		return n.current
	}
	if s.current != "" {
		return s.current
	}
	best := ""
	for _, name := range s.names {
		if !strings.HasPrefix(name, manifestPrefix) || fileNumber(name) < fileNumber(best) {
			continue
		}
		if data, err := Read(fs, fs.PathJoin(db, name)); err == nil && len(records(data, 0)) > 0 {
			best = name
		}
	}
	return best
}

// BadOptions returns the OPTIONS file and the reason if that file keeps pebble from opening the
// database. The file can be deleted: pebble rewrites it at each open.
func BadOptions(fs vfs.FS, db string) (name string, why error) {
	names, _ := fs.List(db) // an earlier listing has reported any error
	last := ""
	for _, name := range names {
		if strings.HasPrefix(name, optionsPrefix) {
			last = max(last, name)
		}
	}
	if last == "" {
		return "", nil
	}
	text, err := Read(fs, fs.PathJoin(db, last))
	if err != nil {
		return "", nil //nolint:nilerr // pebble reports it
	}
	return last, pebble.DefaultOptions().CheckCompatibility(db, string(text))
}

// logFixer recovers one log or manifest.
type logFixer struct {
	data    []byte // the corrected content, in the end
	num     uint32
	durable extent
	intact  bool   // the durable prefix is readable, possibly after correcting bits
	sum     extent // of that prefix

	report    []string
	changed   bool
	fixedBits int      // the number of corrected bits
	gaps      []string // offsets of the skipped parts
	skipped   int64    // their total size
	stopped   bool     // a manifest is unreadable before its durable length
}

// rest returns the data from an offset to the end of its block.
func (m *logFixer) rest(at int) []byte {
	return m.data[at:min(len(m.data), at-at%chunkBlock+chunkBlock)]
}

// isWrongFile reports whether the file is intact but has other content than the ledger recorded.
func (m *logFixer) isWrongFile() bool { return m.durable.summed && m.intact && m.sum != m.durable }

// fixBits corrects single flipped bits, up to the first chunk that this cannot make valid.
func (m *logFixer) fixBits() {
	for at := 0; at < len(m.data); {
		b := m.rest(at)
		c, v := chunkAt(b, m.num)
		switch {
		case v == chunkPadding:
			c.size = len(b)
		case v == chunkBad && fixFlippedBit(b, m.num):
			m.fixedBits++
			m.changed = true
			continue
		case v != chunkValid:
			m.stopped = int64(at) < m.durable.size
			m.setIntact(!m.stopped)
			return
		}
		at += c.size
	}
	m.stopped = int64(len(m.data)) < m.durable.size
	m.setIntact(!m.stopped)
}

// setIntact records whether the durable prefix is readable, and if so its checksum.
func (m *logFixer) setIntact(intact bool) {
	m.intact = intact
	if intact {
		m.sum = extent{}.with(m.data[:m.durable.size])
	}
}

// rewrite builds a log from the records whose chunks are all readable. strict means that a later
// log exists, so pebble would not accept a torn write at the end of this one.
func (m *logFixer) rewrite(strict bool) {
	var out bytes.Buffer
	w := record.NewWriter(&out)
	var rec []byte
	inside := false // all chunks of the current record have been valid so far
	end := false
	for at := 0; at < len(m.data) && !end; {
		b := m.rest(at)
		c, v := chunkAt(b, m.num)
		if v == chunkEnd && int64(at+c.size) < m.durable.size {
			v = chunkBad // the ledger says that the log is longer
		}
		switch v {
		case chunkPadding:
			c.size = len(b)
		case chunkEnd:
			end = true
		case chunkBad:
			next, isDamage := m.nextChunk(at)
			switch {
			case !isDamage: // a torn write
				end = true
				m.changed = m.changed || strict
			case fixFlippedBit(b, m.num):
				m.fixedBits++
				m.changed = true
				continue
			default:
				m.gaps = append(m.gaps, fmt.Sprint(at))
				m.skipped += int64(next - at)
				c.size = next - at
				m.changed, inside = true, false
			}
		case chunkValid:
			if c.first {
				rec, inside = rec[:0], true
			}
			rec = append(rec, c.bytes...)
			if c.last && inside {
				_, _ = w.WriteRecord(rec) // cannot fail: it writes to memory
				inside = false
			}
		}
		at += c.size
	}
	m.setIntact(len(m.gaps) == 0 && int64(len(m.data)) >= m.durable.size)
	if lost := m.durable.size - int64(len(m.data)); lost > 0 {
		m.gaps = append(m.gaps, fmt.Sprint(len(m.data)))
		m.skipped += lost
		m.changed = true
	}
	m.changed = m.changed || strict && inside
	_ = w.Close()
	if m.changed {
		m.data = out.Bytes()
	}
}

// nextChunk returns the offset of the first valid chunk after a bad one, or the end. isDamage is
// true if the ledger or a later chunk proves that the bad one was durable, and so is not a torn
// write.
func (m *logFixer) nextChunk(at int) (next int, isDamage bool) {
	isDamage = int64(at) < m.durable.size
	next = len(m.data)
	for i := at + 1; i < len(m.data); {
		c, v := chunkAt(m.rest(i), m.num)
		if v != chunkValid {
			i++
			continue
		}
		next = min(next, i)
		if isDamage || c.durable > int64(at) {
			return next, true
		}
		i += c.size
	}
	return next, isDamage
}

// describe returns the report's line about this file.
func (m *logFixer) describe(name string) string {
	var what []string
	if m.fixedBits > 0 {
		what = append(what, fmt.Sprintf("flipped bits corrected: %d", m.fixedBits))
	}
	if len(m.gaps) > 0 {
		what = append(what, fmt.Sprintf("%d bytes of writes could not be read, at byte %s", m.skipped,
			strings.Join(m.gaps[:min(len(m.gaps), 10)], ", ")))
	}
	if len(what) == 0 {
		what = append(what, "its last write was incomplete")
	}
	return DB + "/" + name + ": " + strings.Join(what, "; ")
}
