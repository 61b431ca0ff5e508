package server

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage/history"
	"hopwire/internal/manage/operate"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// startTrio starts a replicated group. The channel delivers each member that becomes the master.
func startTrio(t *testing.T) (masters <-chan *Broker, directories []string) {
	var addresses []string
	for range 3 {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", broker.FreePort(t)))
		directories = append(directories, t.TempDir())
	}
	elected := make(chan *Broker, len(addresses))
	members := rungroup.New(context.Background())
	for i, address := range addresses {
		s := must.Get(Load(file(t, `dataDirectory="`+directories[i]+`"`, fmt.Sprintf(
			`<persistenceAdapter><replicatedStore directory="%s" bind="%s" members="%s"
			securityToken="the-token-of-the-group"/></persistenceAdapter>`, directories[i], address,
			strings.Join(addresses, ","))),
			Options{NoControl: true, Log: slog.New(slog.DiscardHandler)}))(t)
		members.Go("member", func(ctx context.Context) error {
			if b, err := s.Start(ctx); err == nil { // a slave's wait ends with an error
				elected <- b
				_ = b.Wait() // the last master loses its majority
			}
			return nil
		})
	}
	t.Cleanup(func() {
		members.Stop()
		must.OK(t, members.Wait())
	})
	return elected, directories
}

func nextMaster(t *testing.T, masters <-chan *Broker) *Broker {
	wait.For(t, wait.Timeout, "a master", func() (string, bool) { return "none", len(masters) > 0 })
	return <-masters
}

func TestAGroupShowsEachMachineAndItsHistoryContinuesAfterAFailover(t *testing.T) {
	t.Parallel()
	masters, directories := startTrio(t)
	first := nextMaster(t, masters)
	wait.For(t, wait.Timeout, "the load of each member", func() (string, bool) {
		all := must.Get(first.Overview(t.Context()))(t).Machines
		lacksLoad := func(m operate.Machine) bool { return m.Load == nil || m.Load.DiskBytes <= 0 }
		return fmt.Sprintf("%+v", all), len(all) == 3 && !slices.ContainsFunc(all, lacksLoad)
	})

	send(t, controlSubject{first}, operate.SendRequest{Destination: "q", Text: "x"})
	q := operate.HistoryQuery{Destination: "q"}
	awaitHistory(t, first, q, "the backlog",
		func(_ *operate.History, s operate.Sample) bool { return s.Messages == 1 })
	for _, dir := range directories {
		wait.For(t, wait.Timeout, "a copy of the history", func() (string, bool) {
			_, err := os.Stat(filepath.Join(dir, history.FileName+"-copy"))
			return fmt.Sprint(err), err == nil || dir == first.DataFolder()
		})
	}
	end(t, first)

	awaitHistory(t, nextMaster(t, masters), q, "both masters",
		func(h *operate.History, last operate.Sample) bool {
			failover := slices.IndexFunc(h.Incidents,
				func(x operate.Incident) bool { return x.Kind == operate.Failover })
			if !strings.HasPrefix(kindsOf(h), "brokerStarted operatorAction") || failover < 0 {
				return false
			}
			atMs := h.Incidents[failover].TimeMs
			isEarlier := func(s operate.Sample) bool { return s.Messages == 1 && s.TimeMs < atMs }
			return slices.ContainsFunc(h.Samples, isEarlier) && last.TimeMs > atMs && last.Messages == 1
		})
}
