package message

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"

	"hopwire/openwire/primitive"
)

// lengthBytes is the size of the length prefix of a text body.
const lengthBytes = 4

// Text returns the body of a text message, or "" for any other kind. A body of more than
// limitBytes, before or after decompression, is an error.
func (v View) Text(limitBytes int) (string, error) {
	if v.Body != TextBody {
		return "", nil
	}
	raw, err := v.inflated(primitive.Inflate, lengthBytes+limitBytes)
	if err != nil {
		return "", err
	}
	return primitive.Text(raw)
}

// Bytes is Text for a bytes message. Callers must not modify the result.
func (v View) Bytes(limitBytes int) ([]byte, error) {
	if v.Body != BytesBody {
		return nil, nil
	}
	return v.inflated(primitive.InflateBytes, limitBytes)
}

func (v View) inflated(by func([]byte, int64) ([]byte, error), limitBytes int) ([]byte, error) {
	if len(v.Content) > limitBytes {
		return nil, Errorf(Limit, "the body of %s has more than %d bytes", v.ID, limitBytes)
	}
	if v.Compressed {
		return by(v.Content, int64(limitBytes))
	}
	return v.Content, nil
}

// maxCompressBytes is the largest body to compress, because compression blocks the event loop.
const maxCompressBytes = 1 << 20

// Compressor compresses bodies in the format that clients use. It reuses zlib's tables, which are
// larger than most bodies. The zero value is ready to use.
type Compressor struct{ z *zlib.Writer }

// Compress replaces the body with a compressed one if that is shorter. It does not overwrite the
// old bytes, which clones may share.
func (c *Compressor) Compress(m *Message) {
	n := len(m.Content)
	if m.Compressed || n == 0 || n > maxCompressBytes || m.Body == PlainBody || m.Body == BlobBody {
		return
	}
	var out bytes.Buffer
	if m.Body == BytesBody {
		out.Write(binary.BigEndian.AppendUint32(nil, uint32(n)))
	}
	// No call can fail: the level is valid and the output is a buffer.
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
