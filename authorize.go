package hopwire

import (
	"fmt"

	"hopwire/internal/config"
	"hopwire/internal/settings"
)

// unknownUsers tells of network connectors whose bridges are nobody at their own broker.
func unknownUsers(c *config.Broker) (lines []string, err error) {
	if c.Authorization == nil || c.Auth == nil {
		return nil, nil
	}
	users, err := settings.Authenticator(c.Auth)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Networks {
		if _, err := users.Authenticate(n.UserName, n.Password); err != nil {
			lines = append(lines, fmt.Sprintf("%s: network connector %s: its userName %q is no user of its"+
				" own broker, so that it has none of the rights that authorizationPlugin gives (%s); give"+
				" it userName and password of a user in simpleAuthenticationPlugin", n.Pos, n.Name,
				n.UserName, err))
		}
	}
	return lines, nil
}
