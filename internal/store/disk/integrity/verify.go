package integrity

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Verify compares pebble's files with the ledger. It returns the ledger's state, and a description
// of the first problem or "".
func Verify(fs vfs.FS, db string) (n LedgerState, bad string, err error) {
	s, err := scanDir(fs, db)
	if err != nil {
		return n, "", err
	}
	found, err := findProblems(fs, db, &s)
	if len(found) > 0 {
		bad = found[0].describe()
	}
	return s.ledger, bad, err
}

// problem is a file that does not match the ledger.
type problem struct{ file, what string }

func (t problem) describe() string { return DB + "/" + t.file + " " + t.what }

// LacksTable reports whether an error of pebble.Open says that a table is missing or has the wrong
// length.
func LacksTable(err error) bool {
	text := err.Error()
	return strings.Contains(text, "size mismatch") || strings.Contains(text, "sst") &&
		strings.Contains(text, "file does not exist")
}

// IsDamage distinguishes pebble's complaints about its files from operating system errors.
func IsDamage(err error) bool {
	return pebble.IsCorruptionError(err) || Missing(err) || errors.Is(err, pebble.ErrDBNotPristine) ||
		errors.Is(err, pebble.ErrDBAlreadyExists) || strings.Contains(err.Error(), "size mismatch")
}

// findProblems compares pebble's files with the ledger. Irregular files come first in the result,
// then the manifest, then the logs.
func findProblems(fs vfs.FS, db string, s *dirScan) ([]problem, error) {
	out := slices.Clone(s.irregular)
	if s.noLedger != "" {
		out = append(out, s.ledgerProblem())
	}
	n := &s.ledger
	switch {
	case s.current == "":
		if len(s.names) > 0 && !s.isUnfinished() || n.current != "" {
			out = append(out, problem{markerPrefix + "*", strings.TrimSuffix("is missing; it names the"+
				" current manifest, "+n.current, ", ")})
		}
		return out, nil
	case s.noLedger != "":
		return out, nil
	case fileNumber(s.current) < fileNumber(n.current):
		if !slices.Contains(s.names, n.current) {
			return append(out, problem{n.current, "is missing, and the older " + s.current +
				" is marked as the current manifest: " + DB + "/" + ledgerName +
				" comes from a newer copy of the directory, or the newer files were removed"}), nil
		}
		return append(out, problem{n.current, "is the current manifest, but the older " + s.current +
			" is marked as current"}), nil
	}
	var found []problem
	for _, name := range slices.Sorted(maps.Keys(n.durable)) {
		if strings.HasPrefix(name, manifestPrefix) && name != s.current {
			continue
		}
		what, err := verifyFile(fs, fs.PathJoin(db, name), name, n.durable[name])
		if err != nil {
			return nil, err
		}
		if what != "" {
			found = append(found, problem{name, what})
		}
	}
	slices.SortStableFunc(found, func(a, b problem) int {
		return strings.Compare(a.file[:1], b.file[:1]) // the manifest before the logs
	})
	if len(found) > 0 && !strings.HasPrefix(found[0].file, manifestPrefix) {
		manifest, err := Read(fs, fs.PathJoin(db, s.current))
		if err != nil {
			return nil, err
		}
		found = withoutFlushed(found, flushedBelow(manifest))
	}
	return append(out, found...), nil
}

// withoutFlushed drops the problems of logs below a number: their content is in tables.
func withoutFlushed(found []problem, below uint64) []problem {
	return slices.DeleteFunc(found, func(t problem) bool { return isFlushed(t.file, below) })
}

// isFlushed reports whether a file is a log with a number below the given one.
func isFlushed(name string, below uint64) bool {
	return strings.HasSuffix(name, logSuffix) && uint64(fileNumber(name)) < below
}

// Tags in a manifest record, each followed by its value. A record that names the oldest needed log
// starts with tagLogNumber, optionally preceded by tagComparator.
const (
	tagComparator = 1
	tagLogNumber  = 2
)

// flushedBelow returns the number of the oldest log that is still needed. Like pebble, it reads the
// manifest up to the first damage.
func flushedBelow(manifest []byte) (below uint64) {
	for _, rec := range records(manifest, 0) {
		below = max(below, logNumberOf(rec))
	}
	return below
}

// records returns the records of a log up to the first damage. num is 0 for a manifest.
func records(data []byte, num uint32) (out [][]byte) {
	var rec []byte
	for at := 0; at < len(data); {
		b := data[at:min(len(data), at-at%chunkBlock+chunkBlock)]
		c, v := chunkAt(b, num)
		switch v {
		case chunkPadding:
			c.size = len(b)
		case chunkValid:
			if c.first {
				rec = nil
			}
			rec = append(rec, c.bytes...)
			if c.last {
				out = append(out, rec)
			}
		case chunkEnd, chunkBad:
			return out
		}
		at += c.size
	}
	return out
}

// logNumberOf returns the oldest needed log according to a manifest record, or 0.
func logNumberOf(rec []byte) uint64 {
	uvarint := func() uint64 {
		x, n := binary.Uvarint(rec)
		rec = rec[max(0, n):]
		return x
	}
	tag := uvarint()
	if tag == tagComparator {
		rec = rec[min(uvarint(), uint64(len(rec))):]
		tag = uvarint()
	}
	if tag != tagLogNumber {
		return 0
	}
	return uvarint()
}

// verifyFile describes how a file differs from its durable extent, or returns "".
func verifyFile(fs vfs.FS, path, name string, durable extent) (string, error) {
	f, err := Open(fs, path)
	if Missing(err) {
		return "is missing", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	all := prefixSum{limit: durable.size}
	at, ok, err := IntactTo(io.TeeReader(f, &all), fileNumber(name), durable.size)
	switch {
	case err != nil:
		return "", err
	case ok && durable.summed && all.extent != durable:
		return wrongFile, nil
	case ok:
		return "", nil
	}
	if info, err := f.Stat(); err == nil && info.Size() < durable.size {
		return fmt.Sprintf("has %d bytes, but should have at least %d", info.Size(), durable.size), nil
	}
	return fmt.Sprintf("is damaged at byte %d", at), nil
}

// wrongFile describes a file that is intact but has other content than the ledger recorded.
const wrongFile = "is the wrong file: it comes from an older copy of the directory, or from" +
	" another store"

// prefixSum computes the extent of the first bytes of a file.
type prefixSum struct {
	extent
	limit int64
}

// Write implements io.Writer.
func (s *prefixSum) Write(b []byte) (int, error) {
	s.extent = s.with(b[:min(int64(len(b)), s.limit-s.size)])
	return len(b), nil
}

// currentManifest returns the manifest that the newest marker names, or "".
func currentManifest(names []string) string {
	last := ""
	for _, name := range names {
		if strings.HasPrefix(name, markerPrefix) {
			last = max(last, name) // their numbers have six digits
		}
	}
	return manifestOf(last)
}

// fileNumber returns the number in the name of a log (000009.log) or manifest. The chunks of a log
// repeat it. For manifests it only shows which is newer.
func fileNumber(name string) uint32 {
	digits := strings.TrimSuffix(strings.TrimPrefix(name, manifestPrefix), logSuffix)
	n, _ := strconv.ParseUint(digits, 10, 64)
	return uint32(n)
}

// dirScan is the result of scanDir.
type dirScan struct {
	names     []string // the files of the directory
	irregular []problem
	ledger    LedgerState
	noLedger  string // why the ledger cannot be trusted; "" if it can
	current   string // the manifest in use
}

// scanDir lists a database directory and reads its ledger. Store files that are not regular files
// are reported in irregular and left out of names. A damaged or outdated ledger yields an empty
// state.
func scanDir(fs vfs.FS, db string) (s dirScan, err error) {
	irregularLedger := "" // what the ledger is, if it is not a regular file
	s.names, err = fs.List(db)
	if Missing(err) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	slices.Sort(s.names)
	for _, name := range s.names {
		what := irregular(fs, fs.PathJoin(db, name))
		if what == "" || !isStoreFile(name) {
			continue
		}
		what = "is " + what + " instead of a file"
		s.irregular = append(s.irregular, problem{name, what})
		if name == ledgerName {
			irregularLedger = what
		}
	}
	s.names = slices.DeleteFunc(s.names, func(name string) bool {
		return slices.ContainsFunc(s.irregular, func(t problem) bool { return t.file == name })
	})
	s.current = currentManifest(s.names)
	if s.ledger, s.noLedger, err = readLedger(fs, db); err != nil {
		return s, err
	}
	_, isKnown := s.ledger.durable[s.current]
	switch {
	case irregularLedger != "":
		s.noLedger = irregularLedger
		s.irregular = slices.DeleteFunc(s.irregular, func(t problem) bool { return t.file == ledgerName })
	case s.noLedger != "":
		if s.isUnfinished() {
			s.noLedger = ""
		}
	case s.current != "" && fileNumber(s.current) >= fileNumber(s.ledger.current) && !isKnown:
		s.noLedger = "is older than " + s.current + ", the manifest"
	}
	if s.noLedger != "" {
		s.ledger = LedgerState{generation: s.ledger.generation}
	}
	return s, nil
}

// isUnfinished reports whether the directory looks like a new store whose creation was interrupted.
// Such a directory has the ledger, which is created first, but no table, log or current manifest.
func (s *dirScan) isUnfinished() bool {
	has := slices.Contains(s.names, ledgerName) || !slices.ContainsFunc(s.names, isStoreFile)
	return has && s.current == "" && s.ledger.current == "" && !slices.ContainsFunc(s.names,
		func(name string) bool {
			return strings.HasSuffix(name, logSuffix) || strings.HasSuffix(name, tableSuffix)
		})
}

// ledgerProblem describes the missing or untrusted ledger.
func (s *dirScan) ledgerProblem() problem {
	return problem{ledgerName, s.noLedger + "; without it, lost writes at the end of the last" +
		" write-ahead log cannot be detected"}
}

// readLedger reads the ledger. If it is unusable, why says why.
func readLedger(fs vfs.FS, db string) (n LedgerState, why string, err error) {
	f, err := Open(fs, fs.PathJoin(db, ledgerName))
	if Missing(err) {
		return n, "is missing", nil
	}
	if err != nil {
		return n, "", err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, tailOffset+tailSize))
	if err != nil {
		return n, "", err
	}
	intact, empty := false, true
	for slot := range slices.Chunk(data[:min(len(data), tailOffset)], slotSize) {
		if m, ok := parseSlot(slot); ok && (!intact || m.generation >= n.generation) {
			n, intact = m, true
		}
		empty = empty && allZero(slot)
	}
	last, bad := parseTail(data[min(len(data), tailOffset):])
	summed := false
	for _, x := range n.durable {
		summed = summed || x.summed
	}
	switch {
	case empty && len(data) < tailOffset+tailSize:
		return LedgerState{}, fmt.Sprintf("has %d bytes and no valid record", len(data)), nil
	case empty:
		return LedgerState{}, "has no valid record", nil
	case !intact || bad || last.generation > n.generation || summed && len(data) < tailOffset+tailSize:
		return LedgerState{}, "is damaged", nil // a slot is durable before the tail names its generation
	}
	n.tail = last
	for name, durable := range n.durable {
		if strings.HasSuffix(name, logSuffix) && fileNumber(name) == last.num &&
			last.size > durable.size {
			n.durable[name] = last.extent
		}
	}
	return n, "", nil
}
