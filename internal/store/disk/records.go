package disk

import (
	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

func (a *applier) putRecord(op *store.Op) {
	a.requireFormat(formatRecords)
	var properties, content []byte
	if m := op.Message; m != nil {
		properties, content = m.Properties, m.Content
	}
	a.key = keys.Record(a.key[:0], op.Name)
	a.value, a.head = record.AppendKeyed(a.value[:0], a.head, op.Value, op.Message)
	rec := a.b.SetDeferred(len(a.key), len(a.value)+len(properties)+len(content))
	copy(rec.Key, a.key)
	n := copy(rec.Value, a.value)
	n += copy(rec.Value[n:], properties)
	copy(rec.Value[n:], content)
	_ = rec.Finish()
}

func (a *applier) deleteRecord(key string) {
	a.key = keys.Record(a.key[:0], key)
	a.delete(a.key)
}

// Records implements store.Store.
func (s *Store) Records() (out []store.Record, err error) {
	if err := s.acquireDB(); err != nil {
		return nil, err
	}
	defer s.releaseDB()
	return s.readRecords(s.db, s.currentFormat())
}

func (s *Store) readRecords(from pebble.Reader, format int) (out []store.Record, err error) {
	// A store without records must not fail here because of damage to the neighbouring keys.
	if format < formatRecords {
		return nil, nil
	}
	it, err := from.NewIter(&pebble.IterOptions{
		LowerBound: []byte{keys.KindRecord}, UpperBound: []byte{keys.KindRecord + 1}})
	if err != nil {
		return nil, s.readError(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		r, err := record.DecodeKeyed(string(it.Key()[1:]), it.Value())
		if err != nil {
			r.Damage = s.corrupt("a retained message or an MQTT session", err)
		}
		out = append(out, r)
	}
	if err := it.Close(); err != nil {
		return nil, s.readError(err)
	}
	return out, nil
}

// Records implements store.Store. A temp store is given no records.
func (p *TempStore) Records() ([]store.Record, error) {
	_, err := p.opened()
	return nil, err
}
