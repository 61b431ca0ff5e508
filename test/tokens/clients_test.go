package tokens

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/kit/idp"
	"hopwire/test/kit/must"
)

func TestInEachProtocolTheTokenAndNotTheUserNameIsTheIdentity(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	n := start(t, p, "a", "")
	// About 15,000 bytes, like the token of a user in some hundred groups.
	token := p.Token(idp.Claims{"groups": []string{"apps", strings.Repeat("g", 11_000)}})
	_, s, err := dial(t, n.address, "", token)
	must.OK(t, err)
	own := consume(t, s, client.Topic("own.ann"))
	carls := subscribe(t, n.address, client.Topic("own.carl"))
	for name, login := range protocols {
		c, err := login(t, n.address, "carl", token)
		must.OK(t, err)
		must.OK(t, c.publish("own.ann"))
		if m := own(); m.UserID != "ann" {
			t.Errorf("%s: JMSXUserID is %q", name, m.UserID)
		}
		if err := c.publish("own.carl"); err == nil && name != "MQTT" { // MQTT 3 has no refusal
			t.Errorf("%s: the typed name has given its rights", name)
		}
		c, err = login(t, n.address, "carl", "plain")
		must.OK(t, err)
		must.OK(t, c.publish("own.carl"))
		if m := carls(); m.UserID != "carl" {
			t.Errorf("%s: a message of %q has reached carl's topic", name, m.UserID)
		}
	}
}

func TestRefusedTokensDoNotSlowValidOnesAndNoTokenIsEchoed(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	n := start(t, p, "a", "")
	for name, login := range protocols {
		for i := range 25 { // the throttle would take 90 s for these, and refuse the next
			_, err := login(t, n.address, "x", p.Token(idp.Claims{"exp": i + 1}))
			if err == nil {
				t.Fatalf("%s accepts an expired token", name)
			}
		}
		_, err := login(t, n.address, "x", p.Token(nil))
		must.OK(t, err)
		_, err = login(t, n.address, p.Token(nil), "x")
		if err == nil || strings.Contains(err.Error(), "eyJ") {
			t.Errorf("%s with a token as the user name: %v", name, err)
		}
	}
	n.awaitLog(t, "the token expired at 1970")
}

// shortly calls use with tokens that expire soon, until one has lasted long enough for it.
func shortly(t *testing.T, p *idp.Provider, use func(token string) error) (expires time.Time) {
	for life := 2 * time.Second; ; life *= 2 {
		expires = time.Now().Add(life).Truncate(time.Second)
		err := use(p.Token(idp.Claims{"exp": expires.Unix(), "groups": "apps,viewers"}))
		if err == nil || time.Now().Before(expires) {
			must.OK(t, err)
			return expires
		}
	}
}

func TestAConnectionEndsWithItsTokenAndNotWithTheProvider(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	p.Change(func(s *idp.State) { s.Down = true })
	n := start(t, p, "a", "")
	if requests := p.State().Requests; requests > 0 {
		t.Errorf("the start has sent %d requests to the provider", requests)
	}
	p.Change(func(s *idp.State) { s.Down = false })
	var short, long []session
	var ends []time.Time
	for _, login := range protocols {
		c, err := login(t, n.address, "x", p.Token(idp.Claims{"groups": "apps"}))
		must.OK(t, err)
		long = append(long, c)
		p.Change(func(s *idp.State) { s.Down = true })
		ends = append(ends, shortly(t, p, func(token string) error {
			c, err = login(t, n.address, "x", token)
			return err
		}))
		short = append(short, c)
	}
	for i, c := range short {
		await(t, fmt.Sprint("the end of connection ", i), c.ended)
		if time.Now().Before(ends[i]) {
			t.Errorf("connection %d has ended before its token", i)
		}
	}
	for _, c := range long {
		must.OK(t, c.publish("own.ann"))
	}
	n.awaitLog(t, "user=ann remote=tcp://127.0.0.1")
	n.awaitLog(t, `what="its token has expired"`)
}
