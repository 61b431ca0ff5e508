package settings

import (
	"context"
	"log/slog"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/config"
	"hopwire/internal/security/oidc"
)

// BridgeLogin has the credentials of a network connector, which its bridges share.
type BridgeLogin struct {
	network *config.Network
	tokens  *oidc.Source // nil without a tokenEndpoint
}

// NewBridgeLogin returns the credentials of a network connector, and requests no token yet.
func NewBridgeLogin(n *config.Network, log *slog.Logger) BridgeLogin {
	t := n.Token
	if t == nil {
		return BridgeLogin{network: n}
	}
	return BridgeLogin{n, oidc.NewSource(oidc.SourceOptions{Endpoint: t.Endpoint, ClientID: t.ID,
		Secret: t.Secret, Scope: t.Scope, Audience: t.Audience,
		Trust: oidc.TLSConfig(directoryTLS(t.Trust)),
		OnFailure: func(err error, expires time.Time) {
			log.Warn("bridge cannot renew its token, and keeps trying", "connector", n.Name,
				"expiresIn", time.Until(expires).Round(time.Second).String(), "error", err.Error())
		}})}
}

// Remote returns the password at the peer. It may wait for a token.
func (l BridgeLogin) Remote(ctx context.Context) (string, error) {
	switch n := l.network; {
	case l.tokens != nil:
		token, _, err := l.tokens.Token(ctx)
		return token, err
	case n.RemoteUserName != "" || n.RemotePassword != "":
		return n.RemotePassword, nil
	}
	return l.network.Password, nil
}

// Local returns the password at the connector's own broker. That is the token too, unless the
// connector has a separate login for the peer.
func (l BridgeLogin) Local(ctx context.Context) (string, error) {
	if l.tokens != nil && l.network.RemoteUserName == "" {
		return l.Remote(ctx)
	}
	return l.network.Password, nil
}

// SupplyTokens gives a bridge its tokens, if it logs in with them. background runs work outside
// the loop, and then done on it.
func (l BridgeLogin) SupplyTokens(ctx context.Context, c *bridge.Connector,
	background func(work, done func())) {
	if l.tokens == nil {
		return
	}
	c.SetTokenSource(func(refused string, done func(bridge.Token, error)) {
		var t bridge.Token
		var err error
		background(func() {
			l.tokens.Refused(refused)
			t.Text, t.RenewIn, err = l.tokens.Token(ctx)
		}, func() { done(t, err) })
	})
}
