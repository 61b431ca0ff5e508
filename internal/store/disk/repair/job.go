package repair

import (
	"bytes"
	"errors"
	"maps"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

// reconcileJobs rebuilds the time index and the totals from the job records that were copied, and
// reports the jobs of each destination.
func (r *repairer) reconcileJobs() error {
	before := map[message.Destination]store.JobTotal{}
	err := r.eachNew([]byte{keys.KindJobTotal}, []byte{keys.KindJobTotal + 1},
		func(_, rec []byte) error {
			if t, undecodable := record.DecodeJobTotal(rec); undecodable == nil {
				before[t.Destination] = t
			}
			return nil
		})
	if err != nil {
		return err
	}
	if r.has[keys.KindJobTime] || r.has[keys.KindJobTotal] {
		err := r.b.DeleteRange([]byte{keys.KindJobTime}, []byte{keys.KindJobTotal + 1}, nil)
		if err != nil {
			return err
		}
	}
	after, err := r.indexJobs()
	if err != nil {
		return err
	}
	all := maps.Clone(after)
	maps.Copy(all, before)
	unsure := r.mayHaveLost(keys.KindJob)
	for _, to := range slices.SortedFunc(maps.Keys(all), message.Destination.Compare) {
		t := after[to]
		d := Destination{Header: store.Header{Destination: to, Count: t.Count, Bytes: t.Bytes},
			Jobs: true, Copied: t.Count, Lost: max(0, before[to].Count-t.Count), More: unsure}
		if _, known := before[to]; !known && unsure {
			d.Made, d.Lost = true, -1
		}
		r.report.Destinations = append(r.report.Destinations, d)
		if t.Count > 0 {
			err = errors.Join(err,
				r.put(keys.JobTotal(nil, keys.JobNameOf(to)), record.AppendJobTotal(nil, &t)))
		}
	}
	if unsure && len(all) > 0 || slices.ContainsFunc(r.lost, func(s lostSpan) bool {
		return s.Lo[0] == keys.KindJob
	}) {
		r.note("scheduled messages may be lost, and some that were delivered or removed may be" +
			" delivered again")
	}
	return err
}

// indexJobs writes the time index of all job records, and returns their totals. It deletes the
// records that cannot be decoded.
func (r *repairer) indexJobs() (map[message.Destination]store.JobTotal, error) {
	totals := map[message.Destination]store.JobTotal{}
	err := r.eachNew([]byte{keys.KindJob}, []byte{keys.KindJob + 1}, func(key, rec []byte) error {
		id, ok := keys.ParseJob(key)
		j, undecodable := record.DecodeJob(id, rec)
		if !ok || undecodable != nil {
			return r.b.Delete(bytes.Clone(key), nil)
		}
		to := j.Message.Destination
		t := totals[to]
		t.Destination = to
		t.Add(&j, 1)
		totals[to] = t
		return r.put(keys.JobTime(nil, keys.JobNameOf(to), j.JobKey), nil)
	})
	return totals, err
}
