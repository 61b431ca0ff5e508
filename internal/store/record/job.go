package record

import (
	"encoding/binary"

	"hopwire/internal/store"
)

// AppendJob appends a job record: the version, Due, Kind, Fired, Subscription, and a message record
// with an inline body. As with AppendMessage, the caller appends the properties and the content,
// and head is a scratch buffer.
func AppendJob(buf, head []byte, j *store.Job) (rec, scratch []byte) {
	buf = append(buf, recordVersion)
	for _, n := range [...]uint64{uint64(j.Due), uint64(j.Kind), uint64(j.Fired),
		uint64(j.Subscription)} {
		buf = binary.AppendUvarint(buf, n)
	}
	return AppendMessage(buf, head, j.Message, Inline)
}

// DecodeJob decodes a job record. The job shares no memory with it.
func DecodeJob(id store.JobID, rec []byte) (store.Job, error) {
	if len(rec) == 0 || rec[0] != recordVersion {
		return store.Job{}, errVersion(rec, recordVersion)
	}
	rest := rec[1:]
	due, ok1 := cutUvarint(&rest)
	kind, ok2 := cutUvarint(&rest)
	fired, ok3 := cutUvarint(&rest)
	subscription, ok4 := cutUvarint(&rest)
	if !ok1 || !ok2 || !ok3 || !ok4 || kind > uint64(store.JobRedelivery) {
		return store.Job{}, ErrMalformed
	}
	m, err := DecodeMessage(rest, func(uint64) ([]byte, error) { return nil, ErrMalformed })
	return store.Job{Due: int64(due), ID: id, Kind: store.JobKind(kind),
		Fired: int64(fired), Subscription: store.DestID(subscription), Message: m}, err
}

// AppendJobTotal appends the record of a total: the version, Destination, Count, Bytes and LastID.
func AppendJobTotal(b []byte, t *store.JobTotal) []byte {
	b = appendDestination(append(b, recordVersion), t.Destination)
	b = binary.AppendVarint(binary.AppendVarint(b, t.Count), t.Bytes)
	return binary.AppendUvarint(b, uint64(t.LastID))
}

// DecodeJobTotal decodes the record of a total.
func DecodeJobTotal(rec []byte) (store.JobTotal, error) {
	if len(rec) == 0 || rec[0] != recordVersion {
		return store.JobTotal{}, errVersion(rec, recordVersion)
	}
	r := reader{s: string(rec[1:])}
	t := store.JobTotal{Destination: r.destination(), Count: r.varint(), Bytes: r.varint(),
		LastID: store.JobID(r.uvarint())}
	return t, r.end()
}
