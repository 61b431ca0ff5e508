package broker

import (
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

const (
	// refusedDelay is how long a refused connection stays open, so that its client can read why.
	refusedDelay = 2 * time.Second
	// maxPendingLogins limits the calls of the Authenticator that run at once. A call goes on after
	// its connection has timed out, so the limit on unauthenticated connections does not bound them.
	maxPendingLogins = 10_000
)

type logins struct {
	authenticator Authenticator
	background    func(work, done func())      // Options.Background
	byCertificate bool                         // Options.CertificateLogin
	peerGroups    []string                     // Options.PeerGroups
	anyTakeover   bool                         // Options.TakeoverByAnyUser
	isOutdated    func(message.Principal) bool // Options.IsOutdated
	pending       int
	held          map[holdPool]int
	arrived       uint64 // logins since the start
	// delayedRetries counts the failover clients that refuseAtLimit keeps waiting.
	delayedRetries int
	// operators has a login for each secret of AdmitOperator.
	operators map[string]operatorLogin
}

// LogsInByCertificate reports whether the client's certificate, and not its password, identifies
// its user.
func (c *Connection) LogsInByCertificate() bool {
	return c.b.logins.byCertificate && len(c.conn.Remote.PeerCertificates) > 0
}

// login executes a ConnectionInfo.
func (c *Connection) login(info *message.ConnectionInfo) {
	l := &c.b.logins
	if c.IsRenewal(info) {
		c.renew(info)
		return
	}
	if c.conn.Opened && info.ID == c.conn.ID {
		c.conn.Answer(info, nil)
		return
	}
	l.arrived++
	c.loginNumber = l.arrived
	c.authenticate(info, c.awaitClientID)
}

// checkCredentials executes a CredentialCheck. A failure is logged like that of a login.
func (c *Connection) checkCredentials(cmd *message.CredentialCheck) {
	info := &message.ConnectionInfo{Header: cmd.Header, ClientID: "unknown", UserName: cmd.UserName,
		Password: cmd.Password}
	c.authenticate(info, func(info *message.ConnectionInfo, as message.Principal, err error) {
		if err != nil {
			c.finishLogin(info, as, err)
		} else {
			c.conn.Answer(info, nil)
		}
	})
}

func (c *Connection) loginOf(info *message.ConnectionInfo) access.Login {
	from := c.conn.Remote
	return access.Login{UserName: info.UserName, Password: info.Password, Host: from.Host(),
		TLS: from.TLS, Certificates: from.PeerCertificates}
}

// checkLogin makes the checks that do not depend on the user.
func (c *Connection) checkLogin(info *message.ConnectionInfo) error {
	switch {
	case c.barred != nil:
		return c.barred
	case c.b.rt.Stopping():
		return message.Errorf(message.Unavailable, "broker %s is stopping", c.b.rt.Name)
	case info.ClientID == "":
		return message.Errorf(message.InvalidClientID, "No clientID specified for connection request")
	case c.conn.Opened:
		return message.Errorf(message.IllegalState, "connection %s is already open as %s",
			info.ID, c.conn.ID)
	}
	return nil
}

// checkPeer returns an error unless a user may be a peer. Nothing proves a broker's id, so a peer
// is trusted with the network's map and with what it says about other brokers.
func (l *logins) checkPeer(as message.Principal) error {
	if l.peerGroups == nil ||
		slices.ContainsFunc(as.Groups, func(g string) bool { return slices.Contains(l.peerGroups, g) }) {
		return nil
	}
	return message.Errorf(message.Denied, "user %.100q may not connect as a bridge: it is in none of"+
		" the broker's peerGroups", as.User)
}

// finishLogin opens or refuses the connection, given the result of the authentication.
func (c *Connection) finishLogin(info *message.ConnectionInfo, as message.Principal, err error) {
	b, cn := c.b, c.conn
	if err == nil && as.IsOutdated() {
		err = errUserChanged
	}
	if err == nil && cn.IsBridge {
		err = b.logins.checkPeer(as)
	}
	if err == nil {
		err = c.register(info, as)
	}
	if err != nil && message.ReasonOf(err) == message.UserConnectionLimit {
		c.refuseAtLimit(info, as.User, err)
		return
	}
	if message.KindOf(err) == message.Unavailable {
		c.closeUnchecked(info, err)
		return
	}
	if err != nil {
		of := "user " + access.ShownName(info.UserName)
		if chain := cn.Remote.PeerCertificates; len(chain) > 0 {
			of += ", certificate " + chain[0].Subject.String()
		}
		if message.KindOf(err) == message.InvalidClientID {
			of += ", client " + info.ClientID
		}
		c.reject(of, c.conn.Identity(info.ClientID, info.UserName), err)
		cn.SendError(&info.Header, err)
		return
	}
	if gate, ok := cn.Out.(conn.LoginGate); ok {
		gate.Trust()
	}
	cn.Answer(info, nil)
	if info.Manageable {
		cn.Out.Send(b.cluster.Welcome(cn))
	}
	b.rt.Emit(event.Event{Kind: event.ConnectionOpened,
		Text: cn.Remote.Place() + " as " + cn.ClientID})
	cn.Since = b.rt.Mono()
	c.inbound.Opened()
	b.conns.Opened.Notify(cn)
	c.inbound.Start()
}

// reject counts and logs a refused connection, and closes it after refusedDelay.
func (c *Connection) reject(of string, client *event.Client, err error) {
	c.refused = true
	rt, cn := c.b.rt, c.conn
	who := cn.Remote.Place()
	if cn.IsBridge {
		who = "of " + cn.Peer.Name + " (" + who + ")"
		if cn.Connector != "" {
			who = cn.Connector + " " + who
		}
		who = "bridge " + who
	}
	rt.Report(event.Event{Kind: event.ConnectionRefused, Reason: message.LoginRefused,
		Of: of + " at " + cn.Remote.Host(), Text: who + ": " + access.Explain(err), Client: client})
	f := failure.Failure{Reason: message.LoginRefused, Kind: message.KindOf(err), Client: *client,
		Text: access.Explain(err)}
	if f.Kind == message.InvalidClientID {
		f.Fix = message.LinkStolen.Releases()
		if rt.Roaming { // An id for each instance would lose the messages between two instances.
			f.Fix += "; a new instance of the same application keeps the id, and gets in once the old" +
				" instance has stopped"
		}
	}
	cn.Fail(f)
	rt.After(refusedDelay, func() { c.close("refused: " + err.Error()) })
}

// introduce executes a BrokerInfo, by which a bridge identifies its broker. It must come once,
// before the login, because duplicate-detection records are kept under that id.
func (c *Connection) introduce(info *message.BrokerInfo) error {
	if !info.NetworkConnection {
		return nil
	}
	if c.conn.IsBridge || c.conn.Opened {
		return message.Errorf(message.Protocol,
			"BrokerInfo must be sent once and before the login: %s", info.Name)
	}
	if info.ID == "" || info.ID == c.b.rt.ID {
		c.barred = message.Errorf(message.Protocol,
			"the broker id %q of peer %q is empty or the same as this broker's", info.ID, info.Name)
		c.reject("peer "+info.Name, c.conn.Identity("", ""), c.barred)
		return c.barred
	}
	if err := network.CheckLevel(c.conn.Remote.HopwireLevel); err != nil {
		c.barred = message.Errorf(message.Protocol, "bridge from %s: %w", info.Name, err)
		c.reject("peer "+info.Name, c.conn.Identity("", ""), c.barred)
		return c.barred
	}
	c.inbound.Introduce(info)
	return nil
}
