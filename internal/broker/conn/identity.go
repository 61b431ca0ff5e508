package conn

import (
	"fmt"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/event"
)

// Identity describes the connection for the log, with the names that its client has given.
func (c *Conn) Identity(clientID, user string) *event.Client {
	// The client chooses both names, and an MQTT client may put its token into either.
	shown := func(name string) string { return fmt.Sprintf("%.200s", access.ShownName(name)) }
	return &event.Client{Protocol: string(c.Remote.Protocol), ID: shown(clientID), User: shown(user),
		Address: c.Remote.Address}
}
