package history

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// A file is the line "hopwire history VERSION", and then records: the length and the CRC-32 of the
// body as two little-endian uint32, and the body, whose first byte is its type. A body consists of
// varints, names after their length, and the bits of float32 values.
//
// The file begins with a snapshot: a tableRecord, and a record for each series and incident. The
// other records are appended. A change to them, or to the resolutions, needs a new version.
const (
	magic   = "hopwire history "
	version = 1
)

// The types of records.
const (
	tableRecord    = 'T' // the table's times
	seriesRecord   = 'S'
	incidentRecord = 'I' // an operate.Incident as JSON
	roundRecord    = 'R'
	stopRecord     = 'E' // the broker has stopped
)

const (
	frameBytes     = 8
	maxRecordBytes = 1 << 20 // a round that replaces every series has 700 kB
)

var (
	errNewer   = errors.New("a later version of Hopwire has written it")
	errDamaged = errors.New("it is damaged")
)

// encoder collects records.
type encoder struct{ data []byte }

func (e *encoder) record(kind byte, body func()) {
	start := len(e.data)
	e.data = append(append(e.data, make([]byte, frameBytes)...), kind)
	body()
	frame, content := e.data[start:], e.data[start+frameBytes:]
	binary.LittleEndian.PutUint32(frame, uint32(len(content)))
	binary.LittleEndian.PutUint32(frame[4:], crc32.ChecksumIEEE(content))
}

func (e *encoder) numbers(all ...int64) {
	for _, n := range all {
		e.data = binary.AppendVarint(e.data, n)
	}
}

func (e *encoder) float(f float32) {
	e.data = binary.LittleEndian.AppendUint32(e.data, math.Float32bits(f))
}

func (e *encoder) key(k key) {
	e.numbers(int64(k.group), int64(k.kind), int64(len(k.name)))
	e.data = append(e.data, k.name...)
}

// values writes a byte with a bit for each value that is not 0, and then those values.
func (e *encoder) values(v values) {
	mask := len(e.data)
	e.data = append(e.data, 0)
	for i, f := range v {
		if f != 0 {
			e.data[mask] |= 1 << i
			e.float(f)
		}
	}
}

func (e *encoder) table(t *table) {
	e.record(tableRecord, func() {
		e.numbers(t.skew, t.first, t.last)
		e.numbers(t.incomplete[:]...)
	})
}

func (e *encoder) series(k key, s *series) {
	e.record(seriesRecord, func() {
		e.key(k)
		e.values(s.current)
		e.float(s.weight)
		e.numbers(s.unknownUntil, s.active)
		for _, t := range s.tracks {
			e.numbers(int64(len(t)))
			var slot uint32
			for _, p := range t {
				e.numbers(int64(p.slot - slot))
				e.values(p.values)
				slot = p.slot
			}
		}
	})
}

func (e *encoder) incident(x *operate.Incident) {
	text, _ := json.Marshal(x) // strings and integers cannot fail
	e.record(incidentRecord, func() { e.data = append(e.data, text...) })
}

func (e *encoder) round(r *round) {
	e.record(roundRecord, func() {
		var incomplete int64
		for g, is := range r.incomplete {
			if is {
				incomplete |= 1 << g
			}
		}
		e.numbers(r.time, incomplete, int64(len(r.dropped)), int64(len(r.changes)))
		for _, k := range r.dropped {
			e.key(k)
		}
		for _, c := range r.changes {
			e.key(c.key)
			e.values(c.values)
		}
	})
}

func (e *encoder) stop() { e.record(stopRecord, func() {}) }

// decoder reads the body of a record. After a fault it returns zeros.
type decoder struct {
	data []byte
	bad  bool
}

func (d *decoder) take(n int) []byte {
	if n > len(d.data) {
		d.bad = true
		return make([]byte, n)
	}
	taken := d.data[:n]
	d.data = d.data[n:]
	return taken
}

// number reads a number from 0 to most.
func (d *decoder) number(most int64) int64 {
	n, size := binary.Varint(d.data)
	if size <= 0 || n < 0 || n > most {
		d.bad = true
		return 0
	}
	d.data = d.data[size:]
	return n
}

// maxTime is the last time whose slot fits a point, in the year 2242.
const maxTime = math.MaxUint32 * int64(period/1e6)

func (d *decoder) time() int64 { return d.number(maxTime) }

func (d *decoder) float() float32 {
	f := math.Float32frombits(binary.LittleEndian.Uint32(d.take(4)))
	if f >= 0 && f <= math.MaxInt64 { // false for NaN
		return f
	}
	d.bad = true
	return 0
}

func (d *decoder) key() (k key) {
	k.group = group(d.number(int64(groups - 1)))
	k.kind = message.Kind(d.number(int64(message.TempTopic)))
	k.name = string(d.take(int(d.number(maxTextBytes))))
	return k
}

func (d *decoder) values() (v values) {
	mask := d.take(1)[0]
	for i := range v {
		if mask&(1<<i) != 0 {
			v[i] = d.float()
		}
	}
	return v
}

// series reads a series whose last round was at last.
func (d *decoder) series(last int64) (key, *series) {
	k := d.key()
	s := &series{current: d.values(), weight: d.float(), unknownUntil: d.time(), active: d.time()}
	for i, r := range resolutions {
		s.tracks[i] = make(track, d.number(int64(r.maxPoints()-1)))
		var slot int64
		for j := range s.tracks[i] {
			slot += d.number(last/r.stepMs - slot)
			s.tracks[i][j] = point{uint32(slot), d.values()}
		}
	}
	return k, s
}

func (d *decoder) round() *round {
	r := &round{time: d.time()}
	incomplete := d.number(1<<groups - 1)
	for g := range r.incomplete {
		r.incomplete[g] = incomplete&(1<<g) != 0
	}
	most := int64(len(d.data))
	r.dropped, r.changes = make([]key, d.number(most)), make([]change, d.number(most))
	for i := range r.dropped {
		r.dropped[i] = d.key()
	}
	for i := range r.changes {
		r.changes[i] = change{d.key(), d.values()}
	}
	return r
}

// loader restores a table and a timeline from a file.
type loader struct {
	table    *table
	timeline *timeline
	stopped  bool // the file ends with a stop
}

// load reads up to the end or the first fault, and keeps what it has read.
func (l *loader) load(file io.Reader) error {
	in := bufio.NewReader(file)
	line, _ := in.ReadSlice('\n') // a part of a line has no version
	text, ours := strings.CutPrefix(string(line), magic)
	switch n, err := strconv.Atoi(strings.TrimSuffix(text, "\n")); {
	case !ours || err != nil || n < 1:
		return errDamaged
	case n > version:
		return fmt.Errorf("%w (format %d)", errNewer, n)
	}
	return l.loadRecords(in, len(line))
}

// loadRecords is load for the records that begin at an offset of the file.
func (l *loader) loadRecords(in io.Reader, offset int) error {
	var frame [frameBytes]byte
	var body []byte
	for ; ; offset += frameBytes + len(body) {
		_, err := io.ReadFull(in, frame[:])
		if errors.Is(err, io.EOF) {
			return nil
		}
		size := int(binary.LittleEndian.Uint32(frame[:]))
		whole := err == nil && size > 0 && size <= maxRecordBytes
		if whole {
			body = slices.Grow(body[:0], size)[:size]
			_, err = io.ReadFull(in, body)
		}
		if !whole || err != nil || crc32.ChecksumIEEE(body) != binary.LittleEndian.Uint32(frame[4:]) ||
			!l.apply(body[0], &decoder{data: body[1:]}) {
			return fmt.Errorf("%w from byte %d on", errDamaged, offset)
		}
	}
}

// apply reports false if a record is invalid.
func (l *loader) apply(kind byte, d *decoder) bool {
	t := l.table
	switch kind {
	case tableRecord:
		if t.last > 0 {
			return false
		}
		t.skew, t.first, t.last = d.time(), d.time(), d.time()
		for g := range t.incomplete {
			t.incomplete[g] = d.time()
		}
	case seriesRecord:
		if k, s := d.series(t.last); !d.bad {
			t.insert(k, s)
		}
	case incidentRecord:
		var x operate.Incident
		if json.Unmarshal(d.data, &x) != nil {
			return false
		}
		l.timeline.restore(x)
	case roundRecord:
		// A master that was frozen may append an old round to its successor's file.
		if r := d.round(); !d.bad && r.time >= t.last {
			t.apply(r)
			l.stopped = false
		}
	case stopRecord:
		l.stopped = true
	default:
		return false
	}
	return !d.bad
}
