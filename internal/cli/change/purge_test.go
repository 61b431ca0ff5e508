package change

import (
	"testing"

	"hopwire/internal/manage"
)

func TestAPurgeReportsTheMessagesThatItKept(t *testing.T) {
	t.Parallel()
	got := describePurge("queue://Q", &manage.Purged{Dropped: 1, InFlight: 2, Transacted: 3,
		InDoubt: 4,
		Parked:  1})
	want := "queue://Q: 1 message deleted; not purged: 2 in flight to a consumer or peer, 3 in open" +
		" or prepared transactions, 4 in doubt (a peer may have them); 1 blocked send can now proceed"
	if got != want {
		t.Errorf("told %q, want %q", got, want)
	}
}
