package kahadb

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/adler32"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A batch is batchMagic, the size of its records (4 bytes) and their Adler-32 checksum (8 bytes, 0
// for none). A record is its size (4 bytes, which counts this head), userRecord and a command.
// Newer brokers follow each batch with endMarker, which the next batch overwrites.
const (
	batchMagic = "\x00\x00\x00\x1c\x02WRITE BATCH"
	batchHead  = len(batchMagic) + 4 + 8
	recordHead = 5
	userRecord = 1
	endMarker  = "-qMa4"

	maxBatchBytes = 1 << 30
	readAhead     = 1 << 20
)

// location is a position in a journal: the file's number in the upper half, and the offset in the
// lower. Locations compare in the order of the journal.
type location uint64

func locationOf(file uint32, offset int64) location {
	return location(file)<<32 | location(uint32(offset))
}

func (l location) file() uint32 { return uint32(l >> 32) }

func (l location) offset() int64 { return int64(uint32(l)) }

// Damage is a part of a file that cannot be read.
type Damage struct {
	Path   string
	Offset int64
	Reason string
}

func (d *Damage) Error() string {
	return fmt.Sprintf("%s is damaged at offset %d: %s", d.Path, d.Offset, d.Reason)
}

// journal is the db-N.log files of one directory.
type journal struct {
	dir   string
	files []journalFile // ascending
	lost  []span        // damaged ranges that were skipped
}

type journalFile struct {
	number uint32
	size   int64
}

// span is a half-open range of locations: from <= l < to.
type span struct{ from, to location }

func listJournal(dir string) (*journal, error) {
	j := &journal{dir: dir}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return j, err
	}
	for _, e := range entries {
		digits := strings.TrimSuffix(strings.TrimPrefix(e.Name(), "db-"), ".log")
		n, err := strconv.ParseUint(digits, 10, 31)
		if err != nil || e.Name() != journalName(uint32(n)) {
			continue
		}
		info, err := os.Stat(filepath.Join(dir, e.Name()))
		if err != nil {
			return j, err
		}
		if !info.Mode().IsRegular() {
			return j, fmt.Errorf("%s is not a regular file", filepath.Join(dir, e.Name()))
		}
		j.files = append(j.files, journalFile{uint32(n), min(info.Size(), math.MaxInt32)})
	}
	slices.SortFunc(j.files, func(a, b journalFile) int { return cmp.Compare(a.number, b.number) })
	return j, nil
}

func journalName(number uint32) string { return fmt.Sprintf("db-%d.log", number) }

func (j *journal) path(number uint32) string { return filepath.Join(j.dir, journalName(number)) }

func (j *journal) has(number uint32) bool {
	_, found := slices.BinarySearchFunc(j.files, number, func(f journalFile, n uint32) int {
		return cmp.Compare(f.number, n)
	})
	return found
}

func (j *journal) damage(at location, reason string) *Damage {
	return &Damage{Path: j.path(at.file()), Offset: at.offset(), Reason: reason}
}

func (j *journal) isLost(at location) bool {
	return slices.ContainsFunc(j.lost, func(s span) bool { return s.from <= at && at < s.to })
}

// gap is a range of a file that holds no valid batch.
type gap struct {
	span
	reason string
	// torn is set if the gap looks like an interrupted write: the batch is incomplete, and no other
	// batch follows.
	torn bool
}

// errStop ends a scan early, without an error.
var errStop = errors.New("stop")

// scan calls onRecord for each record of a file, and onGap for each unreadable range. A record is
// valid only during the call.
func (j *journal) scan(f journalFile, onRecord func(location, *record) error,
	onGap func(gap) error) error {
	file, err := os.Open(j.path(f.number))
	if err != nil {
		return err
	}
	defer file.Close()
	s := scanner{file: file, journalFile: f}
	for offset := int64(0); offset < f.size && err == nil && s.err == nil; {
		if string(s.peek(offset, len(endMarker))) == endMarker {
			break
		}
		body, problem := s.batch(offset)
		if problem == "" {
			offset += int64(batchHead)
			err = s.records(offset, body, onRecord, onGap)
			offset += int64(len(body))
			continue
		}
		complete := s.isComplete(offset)
		next, blank := s.nextBatch(offset)
		if !blank && s.err == nil { // older brokers end a file with zeros
			err = onGap(gap{span{locationOf(f.number, offset), locationOf(f.number, next)}, problem,
				next == f.size && !complete})
		}
		offset = next
	}
	if errors.Is(err, errStop) {
		return nil
	}
	return cmp.Or(s.err, err)
}

// scanner reads one journal file through a window.
type scanner struct {
	journalFile
	file   io.ReaderAt
	window []byte
	start  int64 // file offset of window
	err    error // the first read error
}

// peek returns n bytes at offset, or fewer at the end of the file. They are valid until the next
// call.
func (s *scanner) peek(offset int64, n int) []byte {
	left := max(s.size-offset, 0)
	n = int(min(int64(n), left))
	if offset < s.start || offset+int64(n) > s.start+int64(len(s.window)) {
		size := int(min(int64(max(n, readAhead)), left))
		s.window, s.start = slices.Grow(s.window[:0], size)[:size], offset
		if _, err := s.file.ReadAt(s.window, offset); err != nil && size > 0 {
			s.err = cmp.Or(s.err, err)
			clear(s.window)
		}
	}
	return s.window[offset-s.start:][:n]
}

// head returns the size and the checksum that the batch at offset claims.
func (s *scanner) head(offset int64) (size int64, sum uint64, ok bool) {
	head := s.peek(offset, batchHead)
	if len(head) < batchHead || string(head[:len(batchMagic)]) != batchMagic {
		return 0, 0, false
	}
	head = head[len(batchMagic):]
	return int64(binary.BigEndian.Uint32(head)), binary.BigEndian.Uint64(head[4:]), true
}

// batch returns the records of the batch at offset, or the reason why there is none.
func (s *scanner) batch(offset int64) (body []byte, problem string) {
	size, sum, ok := s.head(offset)
	switch {
	case !ok:
		return nil, "no batch of records begins there"
	case size > s.size-offset-int64(batchHead):
		return nil, fmt.Sprintf("a batch of %d bytes goes beyond the end of the file", size)
	case size > maxBatchBytes:
		return nil, fmt.Sprintf("a batch has %d bytes, and the limit is 1 GiB", size)
	}
	body = s.peek(offset+int64(batchHead), int(size))
	if sum != 0 && sum != uint64(adler32.Checksum(body)) {
		return nil, "a batch has a wrong checksum"
	}
	for rest := body; len(rest) > 0; {
		n := recordSize(rest)
		if n == 0 || n > len(rest) {
			return nil, "a batch has a record of a wrong size or type"
		}
		if sum == 0 { // without a checksum, only parsing detects a torn write in the last record
			if new(record).parse(rest[recordHead:n]) != nil {
				return nil, "a batch has a malformed record"
			}
		}
		rest = rest[n:]
	}
	return body, ""
}

// recordSize returns the size of the record that b begins with, or 0 if there is none.
func recordSize(b []byte) int {
	if len(b) < recordHead || b[4] != userRecord {
		return 0
	}
	if n := binary.BigEndian.Uint32(b); n > recordHead && n <= maxBatchBytes {
		return int(n)
	}
	return 0
}

func (s *scanner) records(offset int64, body []byte, onRecord func(location, *record) error,
	onGap func(gap) error) (err error) {
	var r record
	for len(body) > 0 && err == nil {
		n, at := recordSize(body), locationOf(s.number, offset)
		if bad := r.parse(body[recordHead:n]); bad != nil {
			err = onGap(gap{span: span{at, at + location(n)}, reason: bad.Error()})
		} else {
			err = onRecord(at, &r)
		}
		body, offset = body[n:], offset+int64(n)
	}
	return err
}

// isComplete reports whether the write of the invalid batch at offset reached its end.
func (s *scanner) isComplete(offset int64) bool {
	head := s.peek(offset, batchHead)
	if len(head) < batchHead {
		return false
	}
	size := int64(binary.BigEndian.Uint32(head[len(batchMagic):]))
	return string(s.peek(offset+int64(batchHead)+size, len(endMarker))) == endMarker
}

// nextBatch returns the offset of the first batch after the invalid one at offset, or the size of
// the file. blank means that the rest of the file is unused.
func (s *scanner) nextBatch(offset int64) (next int64, blank bool) {
	blank = true
	for at := offset; at < s.size; at += readAhead - int64(len(batchMagic)) {
		chunk, skip := s.peek(at, readAhead), 0
		if at == offset {
			skip = 1
		}
		if i := bytes.Index(chunk[skip:], []byte(batchMagic)); i >= 0 {
			return at + int64(skip+i), false
		}
		blank = blank && bytes.Count(chunk, []byte{0}) == len(chunk)
	}
	return s.size, blank
}
