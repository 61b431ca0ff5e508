package tokens

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/manage"
	"hopwire/test/kit/idp"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const bridgeLifetime = 2 * time.Second

func startPair(t *testing.T, duplex bool) (p *idp.Provider, edge, hub *node) {
	p = idp.Start(t)
	p.Change(func(s *idp.State) {
		s.Lifetime, s.Access = bridgeLifetime, idp.Claims{"groups": "apps"}
	})
	hub = start(t, p, "hub", "")
	return p, start(t, p, "edge", fmt.Sprintf(`<networkConnector name="up" duplex="%v"
		uri="static:(tcp://%s)?maxReconnectDelay=1000" userName="edge" password=%q
		tokenEndpoint="%s/token"/>`, duplex, hub.address, idp.Secret, p.URL)), hub
}

func (n *node) bridge(t *testing.T) manage.Bridge {
	status, err := n.Status(deadline(t))
	must.OK(t, err)
	return status.Bridges[0]
}

// ledger sends numbered messages from one broker to another, where each must arrive once.
type ledger struct {
	send    func()
	receive func()
}

func newLedger(t *testing.T, from, to *node) ledger {
	queue := client.Queue("shared.from." + from.address[len("127.0.0.1:"):])
	next := subscribe(t, to.address, queue)
	_, s, err := dial(t, from.address, "carl", "plain")
	must.OK(t, err)
	producer, err := s.Producer(deadline(t), queue)
	must.OK(t, err)
	sent, received := 0, 0
	return ledger{send: func() {
		sent++
		must.OK(t, producer.Send(deadline(t), client.NewText(strconv.Itoa(sent))))
	}, receive: func() {
		for received < sent {
			received++
			if text, _ := next().Text(); text != strconv.Itoa(received) {
				t.Fatalf("got message %s, want %d", text, received)
			}
		}
	}}
}

func TestABridgeOutlivesItsTokensOnOneLink(t *testing.T) {
	t.Parallel()
	for _, duplex := range []bool{false, true} {
		t.Run(fmt.Sprint("duplex=", duplex), func(t *testing.T) {
			t.Parallel()
			_, edge, hub := startPair(t, duplex)
			ledgers := []ledger{newLedger(t, edge, hub)}
			if duplex {
				ledgers = append(ledgers, newLedger(t, hub, edge))
			}
			wait.For(t, wait.Timeout, "a link that is older than two tokens", func() (string, bool) {
				for _, l := range ledgers {
					l.send()
					l.receive()
				}
				b := edge.bridge(t)
				return fmt.Sprint(b.State, b.SinceMs, b.Error),
					b.State == "RUNNING" && b.SinceMs > (3*bridgeLifetime).Milliseconds()
			})
		})
	}
}

func TestABridgeLosesNothingWhileItsProviderIsDownOrItsGroupsChange(t *testing.T) {
	t.Parallel()
	p, edge, hub := startPair(t, true)
	l := newLedger(t, edge, hub)
	l.send()
	l.receive()
	p.Change(func(s *idp.State) { s.Down = true })
	wait.For(t, wait.Timeout, "the end of the last token", func() (string, bool) {
		l.send()
		b := edge.bridge(t)
		return b.State, b.State != "RUNNING"
	})
	edge.awaitLog(t, "cannot get a token: "+p.URL+"/token: HTTP status 503")
	l.send()
	p.Change(func(s *idp.State) { s.Down = false })
	l.receive()
	changes := 0
	wait.For(t, wait.Timeout, "a token with other groups", func() (string, bool) {
		changes++
		p.Change(func(s *idp.State) { s.Access = idp.Claims{"groups": fmt.Sprint("apps,", changes)} })
		l.send()
		return "none", strings.Contains(hub.log.String(), "has another user or other groups")
	})
	p.Change(func(s *idp.State) { s.Lifetime = time.Hour })
	l.send()
	l.receive()
}

func TestABridgeReplacesATokenThatIsRefusedLongBeforeItExpires(t *testing.T) {
	t.Parallel()
	for refuser, login := range map[string]string{
		"its own broker refused": `userName="edge" password=%q`,
		"the peer refused": `userName="carl" password="plain" remoteUserName="edge"
			remotePassword=%q`,
	} {
		t.Run(refuser, func(t *testing.T) {
			t.Parallel()
			p := idp.Start(t)
			p.Change(func(s *idp.State) { s.Access = idp.Claims{"aud": "other"} })
			hub := start(t, p, "hub", "")
			edge := start(t, p, "edge", fmt.Sprintf(`<networkConnector name="up" %s
				uri="static:(tcp://%s)?maxReconnectDelay=1000" tokenEndpoint="%s/token"/>`,
				fmt.Sprintf(login, idp.Secret), hub.address, p.URL))
			edge.awaitLog(t, refuser)
			p.Change(func(s *idp.State) { s.Access = idp.Claims{"groups": "apps"} })
			l := newLedger(t, edge, hub)
			l.send()
			l.receive()
		})
	}
}

func TestABridgeAsksForItsScopeAndAudience(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	start(t, p, "edge", fmt.Sprintf(`<networkConnector uri="static:(tcp://%s)" userName="edge"
		password=%q tokenEndpoint="%s/token" tokenScope="read write" tokenAudience="mq"/>`,
		start(t, p, "hub", "").address, idp.Secret, p.URL))
	wait.For(t, wait.Timeout, "a request with both", func() (string, bool) {
		form := p.State().Asked
		return form.Encode(), form.Get("scope") == "read write" && form.Get("audience") == "mq"
	})
}
