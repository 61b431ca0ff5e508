package upgrade

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func (g *group) upgradeToRelay(b *broker.Broker) {
	file := filepath.Join(b.Dir(), "activemq.xml")
	text := strings.Replace(string(must.Get(os.ReadFile(file))(g.t)), "<replicatedStore ",
		`<replicatedStore relayClients="true" `, 1)
	must.OK(g.t, os.WriteFile(file, []byte(text), 0o600))
	g.upgrade(b)
}

// The master is older than 0.6.0, or is not yet configured with relayClients.
func TestASlaveRefusesClientsWhileAReleasedMasterCannotTakeThem(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		if !r.replication {
			need.NotApplicable(t, "the release has no replicated store")
		}
		g := startGroup(t, r)
		slave, upgraded, old := g.Members[0], g.Members[1], g.Members[2]
		g.promote(old)
		g.upgradeToRelay(slave)
		g.upgradeToRelay(upgraded)
		g.promote(upgraded)
		slave.AwaitGreeting()
		wait.For(t, wait.Timeout, "a closed port", func() (string, bool) {
			g.promote(old)
			c, err := net.Dial("tcp", slave.Addr())
			if err == nil {
				c.Close()
			}
			saysWhy := slave.LogHas("refusing clients", "needs version 0.6.0")
			return slave.Log(1 << 10), saysWhy && errors.Is(err, syscall.ECONNREFUSED)
		})
		if old.LogHas("a connection to the member port was refused") {
			t.Error("the old master was offered a client")
		}
	})
}
