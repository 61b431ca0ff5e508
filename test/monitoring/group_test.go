package monitoring

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"strings"
	"testing"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// memberOf returns the file of the first of some members, of which the others never start.
func memberOf(t *testing.T, count int) (text string, addresses []string) {
	for range count {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", broker.FreePort(t)))
	}
	return configuration("g", "", fmt.Sprintf(`<persistenceAdapter><replicatedStore
		directory="%s" bind="%s" members="%s"/></persistenceAdapter>`, t.TempDir(), addresses[0],
		strings.Join(addresses, ","))), addresses
}

// lonelyMember runs one of three members, and returns its scrape.
func lonelyMember(t *testing.T) scrape {
	text, addresses := memberOf(t, 3)
	s := &site{t: t, log: &wait.Output{}}
	setup := load(t, text, t.TempDir(), server.Options{}, s.log)
	running := rungroup.New(t.Context())
	running.Go("member", func(ctx context.Context) error {
		_, err := setup.Open(ctx)
		return err
	})
	t.Cleanup(func() { must.OK(t, running.Wait()) })
	wait.For(t, wait.Timeout, "the HTTP port", func() (string, bool) {
		s.http = regexp.MustCompile(`http://127\.0\.0\.1:\d+`).FindString(s.log.String())
		return s.log.String(), s.http != ""
	})
	return s.awaitSeries(map[string]float64{
		`hopwire_slave`:                                            1,
		`hopwire_group_has_master`:                                 0,
		`hopwire_group_term`:                                       0,
		`hopwire_group_spare_voters`:                               -2,
		`hopwire_group_role{role="master"}`:                        0,
		`hopwire_group_role{role="joining"}`:                       1,
		`hopwire_group_members{condition="unreachable"}`:           2,
		`hopwire_member_ok{member="` + addresses[1] + `"}`:         0,
		`hopwire_member_lag_writes{member="` + addresses[1] + `"}`: math.NaN(),
	})
}

func TestAMasterHasTheMetricsOfItsGroup(t *testing.T) {
	t.Parallel()
	text, addresses := memberOf(t, 1)
	startWith(t, text, server.HTTPOptions{}).awaitSeries(map[string]float64{
		`hopwire_slave`:                                    0,
		`hopwire_group_has_master`:                         1,
		`hopwire_group_spare_voters`:                       0,
		`hopwire_group_role{role="master"}`:                1,
		`hopwire_group_members{condition="ok"}`:            1,
		`hopwire_member_ok{member="` + addresses[0] + `"}`: 1,
		`hopwire_problems{part="store"}`:                   0,
	})
}
