package amqp

import (
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/amqp/mapping"
)

const (
	plain     = "PLAIN"
	anonymous = "ANONYMOUS"
	external  = "EXTERNAL"
)

// header answers a protocol header. A wrong header is answered with the one the broker expects.
func (c *connection) header(got string) error {
	want := codec.SASLHeader
	if c.phase == awaitsSecondHeader || got == codec.AMQPHeader && c.allowNonSASL {
		want = codec.AMQPHeader
	}
	c.client.Session.Send(&encoded{bytes: []byte(want)})
	switch {
	case got == want && want == codec.SASLHeader:
		c.phase = awaitsMechanism
		c.send(0, &codec.SASLMechanisms{Mechanisms: c.mechanisms()})
	case got == want:
		c.phase = awaitsOpen
	case got == codec.AMQPHeader:
		return codec.Errorf(codec.NotAllowed, "the client does not use SASL: make it use PLAIN or"+
			" ANONYMOUS, or set wireFormat.allowNonSaslConnections=true on the connector")
	case strings.HasPrefix(got, "AMQP"):
		return codec.Errorf(codec.NotImplemented, "the protocol header %q is not that of AMQP 1.0;"+
			" clients of AMQP 0-9-1, such as RabbitMQ's, cannot connect", got)
	default:
		return codec.Errorf(codec.FramingError, "not an AMQP client: it sent no protocol header")
	}
	return nil
}

// mechanisms returns the SASL mechanisms to offer. A client with a certificate prefers EXTERNAL to
// its password, so EXTERNAL is offered only if the broker authenticates users by certificate.
func (c *connection) mechanisms() []string {
	if c.client.Core.LogsInByCertificate() {
		return []string{external, plain, anonymous}
	}
	return []string{plain, anonymous}
}

func needsChallenge(p *codec.SASLInit) bool {
	return strings.EqualFold(p.Mechanism, plain) && len(p.Response) == 0
}

func (c *connection) saslInit(p *codec.SASLInit) error {
	switch mechanism := strings.ToUpper(p.Mechanism); {
	case !slices.Contains(c.mechanisms(), mechanism):
		return codec.Errorf(codec.UnauthorizedAccess, "the SASL mechanism %.40q is not one of %s",
			p.Mechanism, strings.Join(c.mechanisms(), ", "))
	case needsChallenge(p):
		c.phase = awaitsResponse
		c.send(0, &codec.SASLChallenge{})
	case mechanism == plain:
		return c.saslPlain(p.Response)
	default:
		c.authenticate()
	}
	return nil
}

// saslPlain handles a SASL PLAIN response (RFC 4616). The authorization identity is ignored, as in
// ActiveMQ.
func (c *connection) saslPlain(response []byte) error {
	parts := strings.SplitN(string(response), "\x00", 3)
	if len(parts) != 3 || !mapping.IsShort(parts[1]) {
		return codec.Errorf(codec.UnauthorizedAccess, "SASL PLAIN needs an identity, a user name in"+
			" UTF-8 and a password, separated by NUL")
	}
	c.user, c.password = strings.Clone(parts[1]), parts[2]
	c.authenticate()
	return nil
}

// authenticate checks the credentials and sends the SASL outcome. The login checks them again once
// the open frame has supplied the client id.
func (c *connection) authenticate() {
	c.phase = awaitsOutcome
	check := &message.CredentialCheck{UserName: c.user, Password: c.password}
	c.client.Execute(check, func(err *message.Throwable) {
		if err != nil {
			c.refuseLogin(err)
			return
		}
		c.phase = awaitsSecondHeader
		c.send(0, &codec.SASLOutcome{Code: codec.SASLOK})
	})
}

// refuseLogin closes the connection after a failed credential check or login. If the broker could
// not check the credentials, it closes so that the client reconnects.
func (c *connection) refuseLogin(err *message.Throwable) {
	if err.Kind != message.Unavailable {
		c.closeWith(err)
		return
	}
	// No frame gives the reason. Proton 0.37 for Python takes every failed SASL outcome as final, even
	// sys-temp, and does not reconnect after a close frame, even with amqp:connection:forced.
	c.closing = true
	c.closed = true
	c.client.Session.Close(err.Error())
}
