package record

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"hopwire/internal/store"
	"hopwire/internal/store/storetest"
)

func FuzzJobsAndKeyedRecords(f *testing.F) {
	m := storetest.Message(rand.New(rand.NewPCG(5, 6)), false)
	f.Add(append([]byte{recordVersion, 1, 0, 2, 3}, encode(m)...))
	f.Add(append([]byte{recordVersion, 1, 'v'}, encode(m)...))
	f.Add(AppendJobTotal(nil, &store.JobTotal{Destination: m.Destination, Count: 1}))
	f.Add(AppendDefinition(nil, &Definition{m.Destination, store.Subscription{ClientID: "c"}}))
	f.Fuzz(func(t *testing.T, rec []byte) {
		if j, err := DecodeJob(1, rec); err == nil {
			head, _ := AppendJob(nil, nil, &j)
			bare, _ := AppendMessage(nil, nil, j.Message, Inline)
			again, err := DecodeJob(1, append(head[:len(head)-len(bare)], encode(j.Message)...))
			if err == nil {
				err = storetest.SameMessage(again.Message, j.Message)
			}
			again.Message = j.Message
			if err != nil || again != j {
				t.Errorf("%+v came back as %+v, %v", j, again, err)
			}
		}
		if r, err := DecodeKeyed("k", rec); err == nil {
			head, _ := AppendKeyed(nil, nil, r.Value, nil)
			if again, err := DecodeKeyed("k", head); err != nil || !bytes.Equal(again.Value, r.Value) {
				t.Errorf("%+v came back as %+v, %v", r, again, err)
			}
		}
		if total, err := DecodeJobTotal(rec); err == nil {
			if again, err := DecodeJobTotal(AppendJobTotal(nil, &total)); err != nil || again != total {
				t.Errorf("%+v came back as %+v, %v", total, again, err)
			}
		}
		if d, err := DecodeDefinition(rec); err == nil {
			if again, err := DecodeDefinition(AppendDefinition(nil, &d)); err != nil || again != d {
				t.Errorf("%+v came back as %+v, %v", d, again, err)
			}
		}
	})
}
