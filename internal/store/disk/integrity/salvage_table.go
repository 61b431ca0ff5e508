package integrity

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/block/blockkind"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/sstable/valblk"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A table ends with its tail: the index, the properties, a meta-index of these, and a footer. If
// the tail is damaged, pebble reads nothing from the table, nor from other tables in its key range.
// But every block has a checksum, so the blocks can be found by scanning, and the table can be
// presented with a new tail that points to them.

const (
	// tableFormat is the format of a new tail. A store with blob files has tables of the next format,
	// whose data blocks are the same.
	tableFormat  = sstable.TableFormatPebblev6
	blockTrailer = 5 // follows each block: its compression and its checksum
	// The header size of a data block or a block of range tombstones.
	dataHeader     = 4
	uncompressed   = byte(block.NoCompressionIndicator)
	maxCompression = byte(block.MinLZCompressionIndicator) // the highest compression indicator
	listProps      = "rocksdb.properties"
	listRanges     = "rocksdb.range_del2"
	listValues     = "pebble.value_index"
)

// After damage, the next block can start at any offset, so each offset is tried. searchLength,
// about the size of a block of small records, bounds one attempt, and searchBudget the bytes
// examined in total.
const (
	searchLength = 20 << 10
	searchBudget = 400 << 20
)

// findBlocks returns the blocks that have a valid checksum.
func findBlocks(ctx context.Context, data []byte) (found []block.Handle, err error) {
	limit, seen := len(data), 0
	for at := 0; at < len(data)-blockTrailer && seen < searchBudget; {
		n := blockLength(data[at:], limit)
		if n > 0 {
			found = append(found, block.Handle{Offset: uint64(at), Length: uint64(n)})
			at, limit, seen = at+n+blockTrailer, len(data), 0
			continue
		}
		seen += min(limit, len(data)-at)
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		at, limit = at+1, searchLength
	}
	return found, nil
}

// blockLength returns the length of the block at the start of b, or 0 if there is none up to limit.
func blockLength(b []byte, limit int) int {
	crc := ^uint32(0)
	for i, c := range b[:min(limit+1, len(b)-blockTrailer+1)] {
		crc = castagnoli[byte(crc)^c] ^ crc>>8
		if c <= maxCompression && binary.LittleEndian.Uint32(b[i+1:]) == masked(^crc) {
			return i
		}
	}
	return 0
}

// shape returns the column types of a block, which identify its kind. at is the offset of the
// column header.
func shape(b []byte, at int) string {
	if len(b) < at+7 || colblk.Version(b[at]) != colblk.Version1 {
		return ""
	}
	out := []byte{byte(at)}
	for i := range int(binary.LittleEndian.Uint16(b[at+1:])) {
		column := at + 7 + 5*i
		if column >= len(b) {
			return ""
		}
		out = append(out, b[column])
	}
	return string(out)
}

// Salvager reads damaged tables. It learns how the parts of a table look from a small sample table
// that it writes in memory.
type Salvager struct {
	options          *pebble.Options
	properties       []byte // the sample's properties block, with its trailer
	valueProperties  []byte // the same for a table that has value blocks
	records, ranges  string // the shapes of the kinds of blocks
	index, metaIndex string
}

// NewSalvager returns a Salvager.
func NewSalvager(ctx context.Context) (*Salvager, error) {
	p := &Salvager{options: pebble.DefaultOptions()}
	r, _, valueProperties, err := p.sampleTable(2)
	if err == nil {
		err = r.Close()
	}
	if err != nil {
		return nil, err
	}
	r, l, properties, err := p.sampleTable(1)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	p.properties, p.valueProperties = properties, valueProperties
	for _, x := range []struct {
		h     block.Handle
		at    int
		shape *string
	}{{l.Data[0].Handle, dataHeader, &p.records}, {l.RangeDel, dataHeader, &p.ranges},
		{l.Index[0], 0, &p.index}, {l.MetaIndex, 0, &p.metaIndex}} {
		b, done, err := readBlock(ctx, r, x.h)
		if err != nil {
			return nil, err
		}
		*x.shape = shape(b, x.at)
		done()
	}
	return p, nil
}

// sampleTable writes a table with several versions of one key, and a range tombstone.
func (p *Salvager) sampleTable(records int) (r *sstable.Reader, l *sstable.Layout,
	properties []byte, err error) {
	mem := vfs.NewMem()
	f, err := mem.Create("t", vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, nil, nil, err
	}
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(f),
		p.options.MakeWriterOptions(0, tableFormat))
	for i := range records {
		key := pebble.MakeInternalKey([]byte("a"), pebble.SeqNum(records-i), pebble.InternalKeyKindSet)
		err = errors.Join(err, w.Raw().Add(key, []byte("value"), false))
	}
	err = errors.Join(err, w.DeleteRange([]byte("b"), []byte("c")), w.Close())
	if err != nil {
		return nil, nil, nil, err
	}
	data, err := Read(mem, "t")
	if err != nil {
		return nil, nil, nil, err
	}
	if r, err = sstable.NewMemReader(data, p.options.MakeReaderOptions()); err != nil {
		return nil, nil, nil, err
	}
	if l, err = r.Layout(); err != nil {
		return nil, nil, nil, errors.Join(err, r.Close())
	}
	return r, l, data[l.Properties.Offset:][:l.Properties.Length+blockTrailer], nil
}

// readBlock returns the content of a block, which is valid until done is called.
func readBlock(ctx context.Context, r *sstable.Reader, h block.Handle) (b []byte, done func(),
	err error) {
	nothing := func(*block.Metadata, []byte) error { return nil }
	held, err := r.BlockReader().Read(ctx, block.NoReadEnv, nil, h, blockkind.Metadata, nothing)
	if err != nil {
		return nil, nil, err
	}
	return held.BlockData(), held.Release, nil
}

// blocks is the result of scanning a table.
type blocks struct {
	records      []block.Handle
	last         [][]byte // the last key of each data block
	ranges       block.Handle
	values       []byte        // the meta-index entry for the value blocks
	index        *block.Handle // the first index block
	hasMetaIndex bool          // the meta-index was found
	listsRanges  bool          // the meta-index lists range tombstones
	other        block.Handle  // the last unclassified block: the properties, after the tombstones
	bytes        int64         // total size of the valid blocks
	firstGap     uint64        // the offset of the first gap between them
}

// find scans a table for its blocks.
func (p *Salvager) find(ctx context.Context, data []byte) (out blocks, err error) {
	found, err := findBlocks(ctx, data)
	if err != nil {
		return out, err
	}
	readable, err := sstable.NewSimpleReadable(withTail(vfs.NewMemFile(data), p.tail(len(data), out)))
	if err != nil {
		return out, err
	}
	r, err := sstable.NewReader(ctx, readable, p.options.MakeReaderOptions())
	if err != nil {
		return out, err
	}
	defer func() { _ = r.Close() }()
	for _, h := range found {
		out.bytes += int64(h.Length) + blockTrailer
		if h.Offset == out.firstGap {
			out.firstGap += h.Length + blockTrailer
		}
		b, done, err := readBlock(ctx, r, h)
		if err != nil {
			continue // the checksum matched by chance
		}
		p.classify(&out, h, b)
		done()
	}
	return out, nil
}

// classify adds a block to out according to its kind.
func (p *Salvager) classify(out *blocks, h block.Handle, b []byte) {
	switch {
	case shape(b, dataHeader) == p.records:
		if _, key := p.keysOf(b); key != nil {
			out.records, out.last = append(out.records, h), append(out.last, key)
		}
	case shape(b, dataHeader) == p.ranges:
		out.ranges = h
	case shape(b, 0) == p.index && out.index == nil:
		out.index = &h
	case shape(b, 0) == p.metaIndex && entryIn(b, listProps) != nil: // properties can have its shape
		out.hasMetaIndex = true
		out.listsRanges = entryIn(b, listRanges) != nil
		out.values = entryIn(b, listValues)
	default:
		out.other = h
	}
}

// entryIn returns an entry of a meta-index, or nil.
func entryIn(b []byte, wanted string) []byte {
	var list colblk.KeyValueBlockDecoder
	list.Init(b)
	for name, handle := range list.All() {
		if string(name) == wanted {
			return bytes.Clone(handle)
		}
	}
	return nil
}

// keysOf returns the first and last key of a data block, or nil if it is not one.
func (p *Salvager) keysOf(b []byte) (first, last []byte) {
	schema := p.options.KeySchemas[p.options.KeySchema]
	var d colblk.DataBlockDecoder
	d.Init(schema, b)
	var it colblk.DataBlockIter
	it.InitOnce(schema, p.options.Comparer, &valblk.Reader{}) // value blocks are not read
	if it.Init(&d, block.NoTransforms) != nil {
		return nil, nil
	}
	if kv := it.First(); kv != nil {
		first = bytes.Clone(kv.K.UserKey)
	}
	if kv := it.Last(); kv != nil {
		last = bytes.Clone(kv.K.UserKey)
	}
	return first, last
}

// tail builds a tail that starts at offset at and points to the given blocks.
func (p *Salvager) tail(at int, of blocks) (out []byte) {
	put := func(b []byte) block.Handle {
		h := block.Handle{Offset: uint64(at + len(out)), Length: uint64(len(b))}
		out = append(append(out, b...), uncompressed)
		sum := crc32.Checksum(out[len(out)-len(b)-1:], castagnoli)
		out = binary.LittleEndian.AppendUint32(out, masked(sum))
		return h
	}
	varints := func(h block.Handle) []byte {
		b := make([]byte, 2*binary.MaxVarintLen64)
		return b[:h.EncodeVarints(b)]
	}
	out = append(out, p.properties...)
	if of.values != nil {
		out = append(out[:0], p.valueProperties...)
	}
	properties := block.Handle{Offset: uint64(at), Length: uint64(len(out) - blockTrailer)}

	var list colblk.KeyValueBlockWriter
	list.Init()
	if of.values != nil {
		list.AddKV([]byte(listValues), of.values)
	}
	list.AddKV([]byte(listProps), varints(properties))
	if of.ranges.Length > 0 {
		list.AddKV([]byte(listRanges), varints(of.ranges))
	}
	metaIndex := put(list.Finish(list.Rows()))

	var index colblk.IndexBlockWriter
	index.Init()
	for i, h := range of.records {
		index.AddBlockHandle(of.last[i], h, nil)
	}
	indexed := put(index.Finish(index.Rows()))

	magic, version := tableFormat.AsTuple()
	footer := make([]byte, tableFormat.FooterSize())
	footer[0] = byte(block.ChecksumTypeCRC32c)
	copy(footer[1:], append(varints(metaIndex), varints(indexed)...))
	end := len(footer) - len(magic) // the footer ends with a checksum, the version and the magic
	copy(footer[end:], magic)
	binary.LittleEndian.PutUint32(footer[end-4:], version)
	sum := crc32.Update(crc32.Checksum(footer[:end-8], castagnoli), castagnoli, footer[end-4:])
	binary.LittleEndian.PutUint32(footer[end-8:], masked(sum))
	return append(out, footer...)
}

// complete reports whether all data blocks and range tombstones were found, given the table's
// largest key.
func (b *blocks) complete(largest []byte) bool {
	end := uint64(0)
	for _, h := range b.records {
		if h.Offset != end {
			return false
		}
		end += h.Length + blockTrailer
	}
	isLast := b.index != nil && b.index.Offset == end ||
		len(b.last) > 0 && bytes.Equal(b.last[len(b.last)-1], largest)
	return isLast && (b.ranges.Length > 0 || b.hasMetaIndex && !b.listsRanges ||
		b.other.Length > 0 && b.other.Offset < b.firstGap)
}

// Tail is a rebuilt end of a table.
type Tail struct {
	Bytes    []byte
	Complete bool  // all records and range tombstones were found
	Lost     int64 // bytes outside the blocks that were found
}

// RebuildTail builds a new tail for a table, given its content and its largest key.
func (p *Salvager) RebuildTail(ctx context.Context, data, largest []byte) (Tail, error) {
	found, err := p.find(ctx, data)
	if err != nil {
		return Tail{}, err
	}
	return Tail{p.tail(len(data), found), found.complete(largest),
		max(0, int64(len(data)-tableFormat.FooterSize())-found.bytes)}, nil
}

// Span is the key range [Lo, Hi).
type Span struct{ Lo, Hi []byte }

// Without builds a tail that omits the damaged data blocks of a table, and returns their key
// ranges. It closes the file.
func (p *Salvager) Without(ctx context.Context, file vfs.File, lo, hi []byte) (tail []byte,
	lost []Span, err error) {
	info, err := file.Stat()
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	r, err := p.Reader(ctx, file)
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	defer func() { _ = r.Close() }()
	l, err := r.Layout()
	if err != nil {
		return nil, nil, err
	}
	found := blocks{ranges: l.RangeDel}
	b, done, err := readBlock(ctx, r, l.MetaIndex)
	if err != nil {
		return nil, nil, err
	}
	found.values = entryIn(b, listValues)
	done()
	open := false // the previous block was damaged too
	for _, h := range l.Data {
		intact, err := blockIntact(ctx, file, h.Handle)
		if err != nil {
			return nil, nil, err
		}
		if !intact {
			if !open {
				lost, open = append(lost, Span{lo, append(bytes.Clone(hi), 0)}), true
			}
			continue
		}
		b, done, err := readBlock(ctx, r, h.Handle)
		if err != nil {
			return nil, nil, err
		}
		first, last := p.keysOf(b)
		done()
		if open {
			// a newer version of first may be lost
			lost[len(lost)-1].Hi, open = append(bytes.Clone(first), 0), false
		}
		found.records, found.last = append(found.records, h.Handle), append(found.last, last)
		lo = append(bytes.Clone(last), 0) // only older versions of last can follow
	}
	return p.tail(int(info.Size()), found), lost, nil
}

// Bounds reads the key range and newest sequence number of a table that no manifest describes. Lo
// is nil if the table is empty.
func (p *Salvager) Bounds(ctx context.Context, fs vfs.FS, path string) (t Table, err error) {
	m := merger{ctx: ctx, p: p, fs: fs}
	t.Path = path
	r, err := m.open(t)
	if err != nil {
		return t, err
	}
	defer func() { _ = r.Close() }()
	if err := m.addTombstones(r); err != nil {
		return t, err
	}
	for _, e := range m.tombstones {
		t.Newest = max(t.Newest, e.seq)
	}
	it, err := r.NewIter(sstable.NoTransforms, nil, nil, unresolvedBlobs)
	if err != nil {
		return t, err
	}
	for kv := it.First(); kv != nil; kv = it.Next() {
		if t.Lo == nil {
			t.Lo = bytes.Clone(kv.K.UserKey)
		}
		t.Hi = append(t.Hi[:0], kv.K.UserKey...)
		t.Newest = max(t.Newest, uint64(kv.SeqNum()))
	}
	return t, it.Close()
}

// Reader opens a table. On success the reader owns the file.
func (p *Salvager) Reader(ctx context.Context, f vfs.File) (*sstable.Reader, error) {
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return nil, err
	}
	return sstable.NewReader(ctx, readable, p.options.MakeReaderOptions())
}

// Check reports whether a data block of a table is damaged (bad), and whether its tail or its range
// tombstones are (badTail), without which pebble reads nothing. It closes the file.
func (p *Salvager) Check(ctx context.Context, file vfs.File, path string) (bad, badTail bool,
	err error) {
	f := &checkedFile{file, path}
	reader, err := p.Reader(ctx, f)
	if err != nil {
		return false, true, f.Close() // an operating system error recurs when the whole file is read
	}
	defer func() { _ = reader.Close() }()
	l, err := reader.Layout()
	if err != nil {
		return false, true, nil //nolint:nilerr // as above
	}
	for _, h := range append([]block.Handle{l.TopIndex, l.RangeDel, l.Properties, l.MetaIndex},
		l.Index...) {
		intact, err := blockIntact(ctx, file, h)
		if err != nil || !intact {
			return false, err == nil, err
		}
	}
	for _, h := range l.Data {
		intact, err := blockIntact(ctx, file, h.Handle)
		if err != nil {
			return false, false, err
		}
		bad = bad || !intact
	}
	return bad, false, nil
}

func blockIntact(ctx context.Context, f vfs.File, h block.Handle) (bool, error) {
	if err := ctx.Err(); err != nil || h.Length == 0 {
		return true, err
	}
	b := make([]byte, h.Length+blockTrailer)
	_, err := f.ReadAt(b, int64(h.Offset))
	return checksumOK(b), err
}

// tailedFile presents a table with a new tail after its own bytes.
type tailedFile struct {
	vfs.File
	size int64 // the offset of tail
	tail []byte
}

// withTail appends a tail to a file. It returns f unchanged if its size is unknown.
func withTail(f vfs.File, tail []byte) vfs.File {
	info, err := f.Stat()
	if err != nil {
		return f
	}
	return &tailedFile{f, info.Size(), tail}
}

// ReadAt implements vfs.File.
func (f *tailedFile) ReadAt(b []byte, at int64) (n int, err error) {
	if at < f.size {
		n, err = f.File.ReadAt(b[:min(int64(len(b)), f.size-at)], at)
		if err != nil && !errors.Is(err, io.EOF) || n == len(b) || at+int64(n) < f.size {
			return n, err
		}
	}
	n += copy(b[n:], f.tail[min(int64(len(f.tail)), at+int64(n)-f.size):])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// Stat implements vfs.File.
func (f *tailedFile) Stat() (vfs.FileInfo, error) {
	info, err := f.File.Stat()
	return tailedInfo{info, f.size + int64(len(f.tail))}, err
}

type tailedInfo struct {
	vfs.FileInfo
	size int64
}

// Size implements vfs.FileInfo.
func (i tailedInfo) Size() int64 { return i.size }
