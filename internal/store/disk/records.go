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

// EachRecord implements store.Store.
func (s *Store) EachRecord(f func(store.Record) error) error {
	_, err := whileOpen(s, func() (struct{}, error) {
		return struct{}{}, s.scanRecords(s.db, s.currentFormat(), f)
	})
	return err
}

func (s *Store) scanRecords(from pebble.Reader, format int, f func(store.Record) error) error {
	// A store without records must not fail here because of damage to the neighbouring keys.
	if format < formatRecords {
		return nil
	}
	_, err := readKind(s, from, keys.KindRecord, func(key, value []byte) (struct{}, error) {
		return struct{}{}, f(s.decodeRecord(string(key[1:]), value))
	})
	return err
}

// Records implements store.Store.
func (s *Store) Records(names []string) ([]store.Record, error) {
	return whileOpen(s, func() (found []store.Record, err error) {
		for _, name := range names {
			value, err := s.get(s.db, keys.Record(nil, name))
			if err != nil {
				return nil, err
			}
			if value != nil {
				found = append(found, s.decodeRecord(name, value))
			}
		}
		return found, nil
	})
}

func (s *Store) decodeRecord(key string, value []byte) store.Record {
	r, err := record.DecodeKeyed(key, value)
	if err != nil {
		r.Damage = s.corrupt("a retained message or an MQTT session", err)
	}
	return r
}

// EachRecord implements store.Store. A temp store is given no records.
func (p *TempStore) EachRecord(func(store.Record) error) error {
	_, err := p.opened()
	return err
}

// Records implements store.Store. A temp store is given no records.
func (p *TempStore) Records([]string) ([]store.Record, error) {
	_, err := p.opened()
	return nil, err
}
