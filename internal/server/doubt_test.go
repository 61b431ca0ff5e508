package server

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

func TestMessagesInDoubtWaitForADiscoveredPeerUntilItIsRetired(t *testing.T) {
	need.Slow(t)
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			t.Parallel()
			const count = 5
			a := leaveInDoubtWithADiscoveredPeer(t, count)
			if restarts {
				a.restart()
			}
			worker := a.consume("Q")
			wait.For(t, wait.Timeout, "a warning that names hopwire retire", func() (string, bool) {
				all := must.Get(a.Attention(t.Context(), operate.AttentionQuery{Fresh: true}))(t).Findings
				for _, f := range all {
					if f.Severity == manage.Warning && strings.Contains(f.Fix, "hopwire retire b") {
						return "", true
					}
				}
				return fmt.Sprintf("%+v", all), false
			})
			if why := a.notReady(); why != "" {
				t.Errorf("a is not ready: %s", why)
			}
			a.put("Q", "new")
			if m := receive(t, worker); m.Redelivered() {
				t.Fatal("a message in doubt was released before its peer was retired")
			}

			if retired := must.Get(a.RetirePeer(t.Context(), "b"))(t); retired.InDoubt != count {
				t.Errorf("retire reports %d messages in doubt, want %d", retired.InDoubt, count)
			}
			for range count {
				if m := receive(t, worker); !m.Redelivered() {
					t.Error("a released message lacks the redelivered flag")
				}
			}
			all := must.Get(a.Attention(t.Context(), operate.AttentionQuery{Local: true}))(t).Findings
			if text := fmt.Sprintf("%+v", all); strings.Contains(text, "hopwire retire") {
				t.Errorf("after the retirement: %s", text)
			}
		})
	}
}

// leaveInDoubtWithADiscoveredPeer returns a broker that has found a peer b by multicast, and has
// forwarded messages of Q to it without an answer. The peer has then gone, and is not announced.
func leaveInDoubtWithADiscoveredPeer(t *testing.T, count int) *filed {
	group := need.MulticastURI(t)
	port := func(url string) string { return url[strings.LastIndex(url, ":")+1:] }
	b := startFiled(t, "b", "")
	address := b.url()
	link := proxy.Start(t, strings.TrimPrefix(address, "tcp://"))
	b.edit(anyPort, `<transportConnectors><transportConnector uri="`+address+`" discoveryUri="`+
		group+`"><publishedAddressPolicy><publishedAddressPolicy portMapping="`+port(address)+"="+
		port(link.URL())+`"/></publishedAddressPolicy></transportConnector></transportConnectors>`).
		restart()
	a := startFiled(t, "a", networkXML(`uri="`+group+`"`, ""))
	remote := b.consume("Q")
	for range 2 * count { // A bridge's window begins small.
		a.put("Q", "confirmed")
		receive(t, remote)
	}
	wait.For(t, wait.Timeout, "all confirmations", func() (string, bool) {
		size := must.Get(a.Explain(t.Context(), "Q", ""))(t).Destination.Size
		return fmt.Sprint(size), size == 0
	})
	link.Swallow(proxy.Down)
	for range count {
		a.put("Q", "in doubt")
		receive(t, remote)
	}
	end(t, b.Broker)
	link.Cut()
	a.shows(`"state":"away"`, func(ctx context.Context) (any, error) { return a.KnownPeers(ctx) })
	return a
}
