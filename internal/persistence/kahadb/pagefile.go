package kahadb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/adler32"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"hopwire/openwire/primitive"
)

// A page file begins with two copies of its settings, as Java properties. A page begins with its
// type, 8 unused bytes, a number and 4 unused bytes. A value occupies zero or more pages of type
// partPage and then one endPage. The number is the id of the next page in a partPage, and the
// number of used bytes in an endPage.
const (
	pageFileHead = 4096
	pageHead     = 21
	partPage     = 1
	endPage      = 2
	noPage       = -1

	maxPageBytes = 1 << 20
	maxNodeBytes = 256 << 20
	maxTreeDepth = 64
)

// pageFile reads the B-trees and lists of an index. After its first error every read returns zeros,
// so callers check err only where they loop and at the end.
type pageFile struct {
	path     string
	file     *os.File
	size     int64
	pageSize int64
	redo     *os.File
	redone   map[int64]int64 // pages that are read from redo, with their offsets
	visited  map[int64]bool  // each page may be read only once, which also rules out cycles
	offset   int64           // of the last page, for errors
	err      error
}

// openPageFile opens the index at path. It returns nil if the index is missing or has no pages.
func openPageFile(path string) (*pageFile, error) {
	file, size, err := openRegular(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if size <= pageFileHead {
		return nil, file.Close()
	}
	p := &pageFile{path: path, file: file, size: size, visited: map[int64]bool{}}
	head := make([]byte, pageFileHead)
	if _, err := file.ReadAt(head, 0); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	p.pageSize, _ = strconv.ParseInt(property(head, "pageSize"), 10, 64)
	if p.pageSize <= pageHead || p.pageSize > maxPageBytes {
		p.fail("it names no valid page size")
	} else if property(head, "cleanShutdown") != "true" {
		p.err = p.openRedo(strings.TrimSuffix(path, ".data") + ".redo")
	}
	return p, nil
}

// openRegular opens a file and returns its size. It refuses a pipe, whose open would block.
func openRegular(path string) (*os.File, int64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		return nil, 0, fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	return file, info.Size(), err
}

func property(head []byte, name string) string {
	_, rest, _ := bytes.Cut(head, []byte("\n"+name+"="))
	value, _, _ := bytes.Cut(rest, []byte("\n"))
	return string(bytes.TrimSpace(value))
}

// openRedo finds the pages of the last index write, which a kill may have interrupted. ActiveMQ
// writes them to the redo file first. If the redo file is incomplete, the write to the index had
// not begun, and the redo file is ignored.
func (p *pageFile) openRedo(path string) error {
	file, size, err := openRegular(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	p.redo = file
	if size < pageFileHead {
		return nil
	}
	var head struct {
		Transaction, Checksum uint64
		Pages                 uint32
	}
	if err := binary.Read(file, binary.BigEndian, &head); err != nil {
		return err
	}
	entry := make([]byte, 8+p.pageSize) // the page's id and content
	if int64(head.Pages) > (size-pageFileHead)/int64(len(entry)) {
		return nil
	}
	pages, sum := map[int64]int64{}, adler32.New()
	for i := range int64(head.Pages) {
		offset := pageFileHead + i*int64(len(entry))
		if _, err := file.ReadAt(entry, offset); err != nil {
			return err
		}
		pages[int64(binary.BigEndian.Uint64(entry))] = offset + 8
		_, _ = sum.Write(entry[8:]) // a hash never fails
	}
	if uint64(sum.Sum32()) == head.Checksum {
		p.redone = pages
	}
	return nil
}

func (p *pageFile) close() {
	p.file.Close()
	if p.redo != nil {
		p.redo.Close()
	}
}

func (p *pageFile) fail(reason string) {
	if p.err == nil {
		p.err = &Damage{Path: p.path, Offset: p.offset, Reason: reason}
	}
}

// page appends a page to b.
func (p *pageFile) page(id int64, b []byte) []byte {
	from, offset := io.ReaderAt(p.file), pageFileHead+id*p.pageSize
	if at, ok := p.redone[id]; ok {
		from, offset = p.redo, at
	} else if id < 0 || id >= (p.size-pageFileHead)/p.pageSize {
		p.fail(fmt.Sprintf("it refers to page %d, which the file does not have", id))
		return b
	}
	p.offset = pageFileHead + id*p.pageSize
	if p.visited[id] {
		p.fail("a page is used twice")
		return b
	}
	p.visited[id] = true
	b = slices.Grow(b, int(p.pageSize))[:len(b)+int(p.pageSize)]
	_, p.err = from.ReadAt(b[len(b)-int(p.pageSize):], offset)
	return b
}

// value reads the value that begins at a page.
func (p *pageFile) value(id int64) *cursor {
	var b []byte
	for p.err == nil {
		start := len(b)
		b = p.page(id, b)
		if p.err != nil {
			break
		}
		pageType, number := b[start], int64(binary.BigEndian.Uint64(b[start+9:]))
		b = slices.Delete(b, start, start+pageHead)
		switch {
		case pageType == endPage && number >= pageHead && number <= p.pageSize:
			return &cursor{p, b[:start+int(number)-pageHead]}
		case pageType != partPage:
			p.fail("a page that is in use has a wrong type or size")
		case len(b) > maxNodeBytes:
			p.fail("a node is larger than 256 MiB")
		}
		id = number
	}
	return &cursor{p: p}
}

// walkTree calls visit for each key of a B-tree, in order. visit must read the key's value.
func walkTree[K any](p *pageFile, root int64, key func(*cursor) K, visit func(K, *cursor)) {
	var walk func(id int64, depth int)
	walk = func(id int64, depth int) {
		if depth > maxTreeDepth {
			p.fail("a tree is too deep")
		}
		c := p.value(id)
		var keys []K
		for n := c.uint16(); n > 0 && p.err == nil; n-- {
			keys = append(keys, key(c))
		}
		if branch := c.bool(); branch {
			for i := 0; i <= len(keys) && p.err == nil; i++ {
				walk(c.int64(), depth+1)
			}
		} else {
			for i := 0; i < len(keys) && p.err == nil; i++ {
				visit(keys[i], c)
			}
			c.int64() // the next leaf
		}
		c.end()
	}
	walk(root, 0)
}

// walkList calls visit for each key of a list with texts as keys. visit must read the key's value.
func walkList(p *pageFile, id int64, visit func(string, *cursor)) {
	for id != noPage && p.err == nil {
		c := p.value(id)
		id = c.int64()
		for n := c.uint16(); n > 0 && p.err == nil; n-- {
			visit(c.text(), c)
		}
		c.end()
	}
}

// cursor reads a value in the encoding of Java's DataOutput.
type cursor struct {
	p    *pageFile
	rest []byte
}

// take returns the next n bytes. If they are missing, it returns 8 zeros.
func (c *cursor) take(n uint64) []byte {
	if n > uint64(len(c.rest)) {
		c.p.fail("a node ends too early")
		c.rest = nil
		return make([]byte, 8)
	}
	b := c.rest[:n]
	c.rest = c.rest[n:]
	return b
}

func (c *cursor) end() {
	if len(c.rest) > 0 {
		c.p.fail("a node has bytes left over")
	}
}

func (c *cursor) bool() bool { return c.take(1)[0] != 0 }

func (c *cursor) uint16() uint16 { return binary.BigEndian.Uint16(c.take(2)) }

func (c *cursor) uint32() uint32 { return binary.BigEndian.Uint32(c.take(4)) }

func (c *cursor) int64() int64 { return int64(binary.BigEndian.Uint64(c.take(8))) }

func (c *cursor) location() location { return location(c.int64()) }

// optionalLocation returns 0 for none.
func (c *cursor) optionalLocation() location {
	if c.bool() {
		return c.location()
	}
	return 0
}

// framed reads a length-prefixed Protocol Buffers message.
func (c *cursor) framed() (f fields) {
	size, n := binary.Uvarint(c.rest)
	c.take(uint64(max(n, 0)))
	if n <= 0 || f.parse(c.take(size)) != nil {
		c.p.fail("a subscription is malformed")
	}
	return f
}

func (c *cursor) text() string { return string(c.utf8()) }

// utf8 converts a text from Java's modified UTF-8, which encodes UTF-16 units.
func (c *cursor) utf8() []byte {
	b := c.take(uint64(c.uint16()))
	if bytes.IndexByte(b, 0xc0) < 0 && bytes.IndexByte(b, 0xed) < 0 {
		return b // no NUL and no surrogate, so the encodings are the same
	}
	text, err := primitive.UTF8(b)
	if err != nil {
		return b // a damaged name must not stop an import
	}
	return []byte(text)
}
