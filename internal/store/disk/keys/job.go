package keys

import (
	"crypto/sha256"
	"encoding/binary"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// The kinds of keys for scheduled messages.
const (
	KindJob      = 'j'
	KindJobTime  = 't'
	KindJobTotal = 'u'
)

// JobName stands for a destination in the keys of its jobs. It is a hash, because names can be
// long.
type JobName [16]byte

// JobNameOf returns the JobName of a destination.
func JobNameOf(d message.Destination) JobName {
	sum := sha256.Sum256(append([]byte{byte(d.Kind)}, d.Name...))
	return JobName(sum[:])
}

// Job appends the key of a job record.
func Job(buf []byte, id store.JobID) []byte {
	return binary.BigEndian.AppendUint64(append(buf, KindJob), uint64(id))
}

// ParseJob is the inverse of Job.
func ParseJob(key []byte) (id store.JobID, ok bool) {
	if len(key) != 1+8 {
		return 0, false
	}
	return store.JobID(binary.BigEndian.Uint64(key[1:])), true
}

// JobTime appends the key of a job in the time index.
func JobTime(buf []byte, name JobName, k store.JobKey) []byte {
	buf = append(append(buf, KindJobTime), name[:]...)
	buf = binary.BigEndian.AppendUint64(buf, uint64(k.Due))
	return binary.BigEndian.AppendUint64(buf, uint64(k.ID))
}

// PastJobTimes returns a key above the time index of a destination.
func PastJobTimes(name JobName) []byte { return JobTime(nil, name, store.JobKey{Due: -1}) }

// ParseJobTime returns the position in a key made by JobTime.
func ParseJobTime(key []byte) (k store.JobKey, ok bool) {
	const prefix = 1 + len(JobName{})
	if len(key) != prefix+16 {
		return k, false
	}
	return store.JobKey{Due: int64(binary.BigEndian.Uint64(key[prefix:])),
		ID: store.JobID(binary.BigEndian.Uint64(key[prefix+8:]))}, true
}

// JobTotal appends the key of a destination's total of jobs.
func JobTotal(buf []byte, name JobName) []byte {
	return append(append(buf, KindJobTotal), name[:]...)
}
