package released

import (
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/must"
)

// The sample has a job of each kind. All are overdue, except for the one of queue "far".
func TestAStoreWithJobsOpensWholeAndDeliversThem(t *testing.T) {
	data := unpack(t, "format7-jobs")
	s, err := disk.Open(t.Context(), disk.Options{Dir: filepath.Join(data, "jobs")})
	must.OK(t, err)
	totals, err := s.JobTotals()
	must.OK(t, err)
	var got strings.Builder
	for _, total := range totals {
		page, err := s.Jobs(store.JobRequest{Destination: total.Destination, Until: math.MaxInt64})
		must.OK(t, err)
		fmt.Fprintln(&got, total.Destination, total.Count, total.Bytes)
		for _, j := range page.Jobs {
			text, err := message.View{Message: j.Message}.Text(100)
			must.OK(t, err)
			fmt.Fprintln(&got, " ", j.ID, j.Due, j.Kind, j.Fired, j.Subscription, text)
		}
	}
	must.OK(t, s.Close())
	const want = `queue://delayed 1 557
  1 1700000000000 0 0 0 delayed
queue://far 1 553
  4 4700000000000 0 0 0 far
queue://repeated 1 618
  2 1700000000000 1 1 0 repeated
topic://prices 1 561
  3 1700000000000 2 0 1 redelivered
`
	if got.String() != want {
		t.Errorf("the jobs are\n%swant\n%s", &got, want)
	}

	b := startWith(t, `schedulerSupport="true"`, data, "jobs", "", "till")
	b.receive(b.consumer(client.Queue("delayed")), "delayed")
	b.receive(b.consumer(client.Queue("repeated")), "repeated", "repeated")
	b.expectQueue("far")
	b.receive(b.consumer(client.Topic("prices"), client.WithDurable("prices")), "redelivered")
}
