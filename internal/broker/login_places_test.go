package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// placedClient is a gatedClient that implements conn.LoginHolder.
type placedClient struct {
	*gatedClient
	used, most int
}

func (*placedClient) HoldLogin(bool) time.Duration { return time.Second }
func (*placedClient) EndIfAbandoned()              {}
func (c *placedClient) Places() (used, most int)   { return c.used, c.most }

// noVerdict is an Authenticator that checks no login, for that reason.
type noVerdict message.Reason

func (r noVerdict) Authenticate(access.Login) (message.Principal, error) {
	return message.Principal{}, message.WithReason(message.Reason(r),
		message.Errorf(message.Unavailable, "not now"))
}

func TestHeldLoginsLeavePlacesOfTheirConnectorFree(t *testing.T) {
	const logins = 300
	for _, x := range []struct {
		reason     message.Reason
		reconnects bool
		most, want int
	}{
		{message.LoginUnavailable, false, 100, 90},
		{message.LoginUnavailable, true, 100, 99},
		{message.LoginUnavailable, true, 0, logins},
		{message.LoginThrottled, true, 100, 90},
		{message.LoginThrottled, true, 0, 256},
	} {
		h := startLoginBroker(t)
		h.b.logins.authenticator = noVerdict(x.reason)
		for range 2 { // the first round must give its places back
			held := 0
			for range logins {
				g := &gatedClient{testClient: &testClient{h: h.testBroker}}
				g.Connection = h.b.Connect(&placedClient{g, held + 1, x.most}, Remote{}, nil)
				info := credentials("c", "c", "secret")
				info.FailoverReconnect = x.reconnects
				g.pipeline(info)
				g.job = h.jobs[0]
				h.jobs = nil
				g.finishCheck()
				if !g.gone {
					held++
				}
			}
			if held != x.want {
				t.Errorf("%+v: %d logins are held", x, held)
			}
			h.checkFor(2 * time.Second)
		}
	}
}
