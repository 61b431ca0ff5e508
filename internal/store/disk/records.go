package disk

import (
	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

func (a *applier) putRecord(op *store.Op) {
	a.requireFormat(formatRecords)
	a.key = keys.Record(a.key[:0], op.Name)
	a.value, a.head = record.AppendKeyed(a.value[:0], a.head, op.Value, op.Message)
	a.setWithBody(op.Message)
}

func (a *applier) deleteRecord(key string) {
	a.key = keys.Record(a.key[:0], key)
	a.delete(a.key)
}

// Records implements store.Store.
func (s *Store) Records() ([]store.Record, error) {
	return whileOpen(s, func() ([]store.Record, error) {
		return s.readRecords(s.db, s.currentFormat())
	})
}

func (s *Store) readRecords(from pebble.Reader, format int) ([]store.Record, error) {
	// A store without records must not fail here because of damage to the neighbouring keys.
	if format < formatRecords {
		return nil, nil
	}
	return readKind(s, from, keys.KindRecord, func(key, value []byte) (store.Record, error) {
		r, err := record.DecodeKeyed(string(key[1:]), value)
		if err != nil {
			r.Damage = s.corrupt("a retained message or an MQTT session", err)
		}
		return r, nil
	})
}

// Records implements store.Store. A temp store is given no records.
func (p *TempStore) Records() ([]store.Record, error) {
	_, err := p.opened()
	return nil, err
}
