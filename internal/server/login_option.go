package server

import (
	"fmt"
	"slices"

	"hopwire/internal/config"
)

// applyLogin adds the login of Options.User to a broker. In a simpleAuthenticationPlugin it
// replaces a user of the same name, and the stock user of ActiveMQ's credentials.properties.
func (o Options) applyLogin(b *config.Broker) error {
	switch {
	case o.User == "":
		return nil
	case o.Password == "":
		return fmt.Errorf("%w: user %q has no password", ErrRefused, o.User)
	case b.JAAS != nil:
		return fmt.Errorf("%w: %s: user %q cannot be added, because login modules check the logins;"+
			" add it to their files instead", ErrRefused, b.Pos, o.User)
	case b.Auth == nil:
		b.Auth = &config.SimpleAuth{}
	}
	user := config.User{Name: o.User, Password: o.Password}
	b.Auth.Users = slices.DeleteFunc(b.Auth.Users, func(u config.User) bool {
		replaced := u.Name == o.User || isStock(u.Name, u.Password)
		if replaced {
			user.Groups = append(user.Groups, u.Groups...)
		}
		return replaced
	})
	b.Auth.Users = append(b.Auth.Users, user)
	b.SupplyBridgePasswords()
	for _, n := range b.Networks {
		if isStock(n.UserName, n.Password) {
			n.UserName, n.Password = o.User, o.Password
		}
	}
	return nil
}

func isStock(user, password string) bool { return user == "system" && password == "manager" }

// loginWarnings reports that the file lets clients in without the login of Options.User.
func (o Options) loginWarnings(b *config.Broker) []string {
	if o.User == "" || !b.Auth.Anonymous {
		return nil
	}
	return []string{fmt.Sprintf("%s: a login for clients is set, but anonymousAccessAllowed lets"+
		" anyone connect without it; remove that attribute", b.Pos)}
}
