package bridge

import (
	"hopwire/internal/domain/message"
)

// LocalLogin logs a bridge in to its own broker, as ActiveMQ does for each new link. It calls done
// on the loop, now or later. The principal's permissions limit the messages that cross the link.
type LocalLogin func(peer Hello, done func(*message.Principal, error))

// maxHeldCommands limits the commands that a peer may send during the local login. A broker sends
// only its BrokerInfo and keep-alives before the bridge has sent anything.
const maxHeldCommands = 100

// SetLocalLogin makes each link wait for a login, whose result replaces Options.As. If it fails,
// the connector retries as after any other failure.
func (c *Connector) SetLocalLogin(login LocalLogin) {
	c.dialer = loginDialer{c.dialer, c, login}
}

// LocalUser returns the user of the current or last link on its own broker, or nil.
func (c *Connector) LocalUser() *message.Principal { return c.opts.As }

// loginDialer reports a link as up only after the local login.
type loginDialer struct {
	Dialer
	connector *Connector
	login     LocalLogin
}

// Dial implements Dialer.
func (d loginDialer) Dial(uri string, up func(Link, Hello), receive func(message.Command),
	down func(error)) (cancel func()) {
	a := &loginAttempt{loginDialer: d, up: up, receive: receive, down: down}
	cancelDial := d.Dialer.Dial(uri, a.onUp, a.onCommand, a.end)
	return func() {
		if a.waiting != nil {
			a.fail(message.Unavailable, "the login to its own broker was abandoned")
			return
		}
		cancelDial()
	}
}

// loginAttempt is one call of Dial.
type loginAttempt struct {
	loginDialer
	up      func(Link, Hello)
	receive func(message.Command)
	down    func(error)

	waiting Link // not nil during the login
	held    []message.Command
	ended   bool
}

func (a *loginAttempt) onUp(l Link, hello Hello) {
	a.waiting = l
	a.login(hello, func(as *message.Principal, err error) {
		switch {
		case a.ended:
		case message.KindOf(err) == message.Unavailable:
			a.connector.counters.Add(message.LoginUnavailable)
			a.fail(message.Unavailable, "its own broker cannot check its login for the link to "+
				hello.Remote+": "+err.Error())
		case err != nil:
			a.connector.counters.Add(message.LoginRefused)
			a.fail(message.Denied, "its own broker refused its login for the link to "+hello.Remote+
				": "+err.Error())
		default:
			a.waiting, a.connector.opts.As = nil, as
			a.up(l, hello)
			for _, c := range a.held {
				a.receive(c)
			}
			a.held = nil
		}
	})
}

func (a *loginAttempt) onCommand(c message.Command) {
	switch {
	case a.ended:
	case a.waiting == nil:
		a.receive(c)
	case len(a.held) >= maxHeldCommands:
		a.fail(message.Protocol, "the peer sent too many commands before the bridge had logged in")
	default:
		a.held = append(a.held, c)
	}
}

func (a *loginAttempt) fail(kind message.ErrorKind, why string) {
	link := a.waiting
	a.end(message.Errorf(kind, "bridge %s: %s", a.connector.opts.Name, why))
	link.Close("the bridge has not logged in to its own broker")
}

func (a *loginAttempt) end(err error) {
	if !a.ended {
		a.ended, a.waiting = true, nil
		a.down(err)
	}
}
