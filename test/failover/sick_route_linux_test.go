package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hopwire/internal/manage"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// peerPort is that of the broker to which the group has a bridge.
const peerPort = 61700

func TestAMasterHandsOverToAMemberThatReachesTheBridgesPeer(t *testing.T) {
	need.Soak(t)
	need.Idle(t)
	if !isolated(t) {
		return
	}
	c := newCluster(t, false)
	peer := c.startPeer()
	c.addBridge()
	master := c.awaitHealth()
	master.awaitOutput("status", "RUNNING")
	routed, unrouted := c.others(master)[0], c.others(master)[1]

	unrouted.blockPeer()
	master.awaitOutput("explain", unrouted.address()+" cannot reach the bridge's peer")

	master.blockPeer()
	began := time.Now()
	routed.awaitView("the hand-over", func(g *manage.Group) bool {
		return g.Role == manage.RoleMaster
	})
	routed.awaitOutput("status", "RUNNING")
	waited := time.Since(began).Round(100 * time.Millisecond)
	t.Logf("the bridge was down for %v", waited)
	if waited > sickLimit {
		t.Errorf("want at most %v", sickLimit)
	}
	view := routed.awaitView("the old master's warning", func(g *manage.Group) bool {
		return countUnrouted(g) == 2
	})

	// A peer that is down is nobody's fault.
	peer.Kill()
	routed.awaitView("no member is blamed", func(g *manage.Group) bool {
		return countUnrouted(g) == 0
	})
	c.startPeer()
	routed.awaitOutput("status", "RUNNING")
	routed.awaitView("the same term", func(g *manage.Group) bool { return g.Term == view.Term })
}

func countUnrouted(g *manage.Group) (n int) {
	for i := range g.Members {
		if g.Members[i].UnreachedPeers != "" {
			n++
		}
	}
	return n
}

// startPeer starts a broker in the test's own namespace.
func (c *cluster) startPeer() *child.Process {
	file := filepath.Join(c.t.TempDir(), "west.xml")
	must.OK(c.t, os.WriteFile(file, fmt.Appendf(nil, `<broker brokerName="west" persistent="false"
		xmlns="http://activemq.apache.org/schema/core"><transportConnectors><transportConnector
		uri="tcp://198.19.1.1:%d?wireFormat.offeredInactivityDuration=2000"/></transportConnectors>
		</broker>`, peerPort), 0o600))
	process := child.Start(c.t, c.hopwire(c.own, "", "start", file))
	c.t.Cleanup(process.Kill)
	return process
}

// addBridge changes the files of the hosts, which reload them.
func (c *cluster) addBridge() {
	connector := fmt.Sprintf(`<networkConnectors><networkConnector name="west" userName="bridge"
		password="${bridge.password}" uri="static:(tcp://198.19.1.1:%d)"/></networkConnectors>`, peerPort)
	for _, h := range c.first {
		file := h.path("conf/activemq.xml")
		text := string(must.Get(os.ReadFile(file))(c.t))
		text = strings.Replace(text, "<plugins>", connector+"<plugins>", 1)
		must.OK(c.t, os.WriteFile(file, []byte(text), 0o600))
	}
}

// blockPeer drops the host's packets to the peer, as a firewall would.
func (h *host) blockPeer() {
	h.machine.run("ip route add default dev lo table 9; ip rule add ipproto tcp dport %d table 9",
		peerPort)
}
