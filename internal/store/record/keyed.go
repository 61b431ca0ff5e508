package record

import (
	"bytes"
	"encoding/binary"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// AppendKeyed appends a store.Record without its key: the version, the length of the value, the
// value and, unless m is nil, a message record with an inline body. As with AppendMessage, the
// caller appends the properties and the content, and head is a scratch buffer.
func AppendKeyed(buf, head, value []byte, m *message.Message) (rec, scratch []byte) {
	buf = append(binary.AppendUvarint(append(buf, recordVersion), uint64(len(value))), value...)
	if m == nil {
		return buf, head
	}
	return AppendMessage(buf, head, m, Inline)
}

// DecodeKeyed decodes a store.Record, which shares no memory with rec.
func DecodeKeyed(key string, rec []byte) (store.Record, error) {
	r := store.Record{Key: key}
	if len(rec) == 0 || rec[0] != recordVersion {
		return r, errVersion(rec, recordVersion)
	}
	rest := rec[1:]
	n, ok := cutUvarint(&rest)
	if !ok || n > uint64(len(rest)) {
		return r, ErrMalformed
	}
	if uint64(len(rest)) > n {
		m, err := DecodeMessage(rest[n:], func(uint64) ([]byte, error) { return nil, ErrMalformed })
		if err != nil {
			return r, err
		}
		r.Message = m
	}
	r.Value = bytes.Clone(rest[:n])
	return r, nil
}
