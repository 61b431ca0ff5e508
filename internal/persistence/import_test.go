package persistence

import (
	"errors"
	"log/slog"
	"testing"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/persistence/kahadb"
	jt "hopwire/internal/persistence/kahadb/journaltest"
	"hopwire/internal/store"
)

func TestDeleteAllMessagesOnStartupImportsOnlyScheduledMessages(t *testing.T) {
	source := kahadb.Source{Dir: t.TempDir(), Scheduler: t.TempDir()}
	m := jt.Message(message.Destination{Kind: message.Queue, Name: "Q"}, 1, "m")
	jt.Write(t, source.Dir, map[int][]byte{1: jt.File(jt.Tx{}.Add(m))})
	jt.Write(t, source.Scheduler, map[int][]byte{1: jt.File(jt.AddJob("j", m, 10, 5),
		jt.RescheduleJob("j", 10, 20, 1))})
	st, err := Disk(t.Context(), Params{Config: &config.Persistence{}, Dir: source.Dir,
		KahaDB: source, DeleteAll: true, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	headers, err := st.Headers()
	page, other := st.Jobs(store.JobRequest{Destination: m.Destination, Until: 100})
	if err := errors.Join(err, other, st.Close()); err != nil {
		t.Fatal(err)
	}
	if len(headers) != 0 || len(page.Jobs) != 1 || page.Jobs[0].Due != 20 || page.Jobs[0].Fired != 1 {
		t.Errorf("destinations %v, jobs %v", headers, page.Jobs)
	}
}
