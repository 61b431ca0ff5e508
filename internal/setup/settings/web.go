package settings

import (
	"fmt"

	"hopwire/internal/broker/access"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/java/jetty"
)

// UsersFile is the path of a jetty-realm.properties. It is read for each login, so a change needs
// no restart, and a file that has become unreadable lets nobody in.
type UsersFile string

// Read returns the file's users.
func (f UsersFile) Read() (*jetty.Realm, error) {
	data, err := config.ReadRegularFile(string(f))
	if err != nil {
		return nil, fmt.Errorf("cannot read the users: %w", err)
	}
	realm, err := jetty.ParseRealm(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f, err)
	}
	return realm, nil
}

// Authenticate implements access.Authenticator.
func (f UsersFile) Authenticate(l access.Login) (message.Principal, error) {
	realm, err := f.Read()
	if err != nil {
		return message.Principal{}, access.UncheckedLogin(&access.Outage{Err: err})
	}
	if roles, ok := realm.Check(l.UserName, l.Password); ok {
		return message.Principal{User: l.UserName, Groups: roles}, nil
	}
	return message.Principal{}, access.InvalidLogin(l.UserName, nil)
}
