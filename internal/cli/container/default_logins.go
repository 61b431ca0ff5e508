package container

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// anonymousVariable lets the default configuration run without a login.
const anonymousVariable = "HOPWIRE_ALLOW_ANONYMOUS"

// otherLogin names the variables of a login in another image of ActiveMQ.
type otherLogin struct{ user, password string }

// The logins of the images of symptoma, Islandora and Alfresco.
var (
	otherClientLogins = []otherLogin{
		{"ACTIVEMQ_USERNAME", "ACTIVEMQ_PASSWORD"},
		{"ACTIVEMQ_USER", "ACTIVEMQ_PASSWORD"},
	}
	otherWebLogins = []otherLogin{
		{"ACTIVEMQ_WEBADMIN_USERNAME", "ACTIVEMQ_WEBADMIN_PASSWORD"},
		{"ACTIVEMQ_WEB_ADMIN_NAME", "ACTIVEMQ_WEB_ADMIN_PASSWORD"},
		{"ACTIVEMQ_ADMIN_LOGIN", "ACTIVEMQ_ADMIN_PASSWORD"},
	}
)

// UseDefaultBroker completes the logins of a container that runs DefaultBroker. It returns an error
// if anybody could connect, unless a variable asks for that.
func (e *Environment) UseDefaultBroker() error {
	e.Notes = append(e.Notes, "there is no "+e.File+", so the default configuration applies")
	if e.User == "" {
		e.User, e.Password = e.firstLogin(otherClientLogins)
	}
	if e.WebUser == "" {
		if user, password := e.firstLogin(otherWebLogins); password != "" {
			e.webPassword = password
			if err := e.readWebUser(user); err != nil {
				return fmt.Errorf("the console's user of another image: %w", err)
			}
		}
	}
	allowsAnonymous := strings.EqualFold(e.variable(anonymousVariable), "true")
	switch {
	case e.User == "" && !allowsAnonymous:
		return errors.New("clients have no login; set ACTIVEMQ_CONNECTION_USER and" +
			" ACTIVEMQ_CONNECTION_PASSWORD, or mount " + e.File + ", or set " + anonymousVariable +
			"=true to admit anybody who can reach the ports")
	case e.User != "" && allowsAnonymous:
		e.Notes = append(e.Notes, anonymousVariable+" has no effect, because clients have a login")
	}
	return nil
}

// firstLogin returns the values of the first login that is complete. A password without a user is
// that of admin, as in those images. Without a password, both results are "".
func (e *Environment) firstLogin(logins []otherLogin) (user, password string) {
	for _, l := range logins {
		if e.variable(l.user) != "" && e.variable(l.password) != "" {
			return e.variable(l.user), e.variable(l.password)
		}
		password = cmp.Or(password, e.variable(l.password))
	}
	if password == "" {
		return "", ""
	}
	return "admin", password
}
