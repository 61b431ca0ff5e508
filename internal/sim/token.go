package sim

import (
	"fmt"
	"strings"
	"time"

	"hopwire/internal/bridge"
)

// tokenLife returns the duration in a password of the form token:10s, which stands for an access
// token that expires so long after its check. It returns 0 for other passwords.
func tokenLife(password string) time.Duration {
	text, isToken := strings.CutPrefix(password, "token:")
	if !isToken {
		return 0
	}
	text, _, _ = strings.Cut(text, "#")
	life, _ := time.ParseDuration(text) // 0 if it is invalid
	return life
}

// supplyTokens gives a connector whose remotePassword is a token a new one in the middle of the
// life of each.
func (p *process) supplyTokens(c *bridge.Connector, password string) {
	life, issued := tokenLife(password), 0
	if life == 0 {
		return
	}
	c.SetTokenSource(func(_ string, done func(bridge.Token, error)) {
		issued++
		token := bridge.Token{Text: fmt.Sprint(password, "#", issued), RenewIn: life / 2}
		p.env.post(func() { done(token, nil) })
	})
}
