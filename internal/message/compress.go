package message

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
)

// compressMostBytes bounds a body that is compressed, and so how long the loop does nothing else.
const compressMostBytes = 1 << 20

// Compressor compresses bodies as clients do. It keeps zlib's tables, which are larger than most
// bodies, from one to the next. The zero value works.
type Compressor struct{ z *zlib.Writer }

// Compress gives a message a compressed body, where that is shorter. The old bytes are kept.
func (c *Compressor) Compress(m *Message) {
	n := len(m.Content)
	if m.Compressed || n == 0 || n > compressMostBytes || m.Body == PlainBody || m.Body == BlobBody {
		return
	}
	var out bytes.Buffer
	if m.Body == BytesBody {
		out.Write(binary.BigEndian.AppendUint32(nil, uint32(n)))
	}
	// Nothing fails: there is such a level, and a buffer takes all.
	if c.z == nil {
		c.z, _ = zlib.NewWriterLevel(nil, zlib.BestSpeed)
	}
	c.z.Reset(&out)
	_, _ = c.z.Write(m.Content)
	_ = c.z.Close()
	if out.Len() < n {
		m.Content, m.Compressed = out.Bytes(), true
	}
}
