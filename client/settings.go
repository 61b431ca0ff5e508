package client

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// Prefetch is how many unacknowledged messages a broker may send to a consumer, by kind of
// consumer. With 0, each Receive pulls one message.
type Prefetch struct {
	Queue   int32 // default 1000
	Topic   int32 // default 32767
	Browser int32 // default 500
	Durable int32 // default 100
}

// Redelivery is the policy for a message after a rollback, a Recover or a handler's error. The
// client keeps the message and delivers it again after a delay. After Maximum redeliveries,
// including those caused by lost links, it asks the broker to dead-letter the message.
type Redelivery struct {
	Maximum     int           // redeliveries before the dead letter queue; default 6, -1 is no limit
	Initial     time.Duration // delay of the first redelivery; default 1 s, 0 is none
	Delay       time.Duration // delay of later redeliveries; 0 means Initial
	MaxDelay    time.Duration // limit of exponential delays; 0 or less is none
	Exponential bool          // each delay is the previous one times Multiplier
	Multiplier  float64       // default 5
}

// DefaultRedelivery returns ActiveMQ's default redelivery policy.
func DefaultRedelivery() Redelivery {
	return Redelivery{Maximum: 6, Initial: time.Second, Multiplier: 5}
}

// exceeds reports whether a message with this many redeliveries is dead-lettered.
func (r Redelivery) exceeds(counter int32) bool {
	return r.Maximum >= 0 && int(counter) > r.Maximum
}

// delay returns the delay before redelivery number n, counted from 1.
func (r Redelivery) delay(n int32) time.Duration {
	steady := r.Delay
	if steady <= 0 {
		steady = r.Initial
	}
	d := r.Initial
	for range n - 1 {
		if !r.Exponential {
			return steady
		}
		d = max(time.Duration(float64(d)*r.Multiplier), steady)
		if r.MaxDelay > 0 && d >= r.MaxDelay {
			return r.MaxDelay
		}
		if d > 24*time.Hour {
			return d
		}
	}
	return d
}

// State is a change in the state of a connection.
type State int

// The states that are passed to the state handler.
const (
	Interrupted State = iota // lost, and being replaced
	Resumed                  // replaced, with everything restored
	Failed                   // lost permanently
)

// String returns the name of the state.
func (s State) String() string { return [...]string{"interrupted", "resumed", "failed"}[s] }

// DialFunc opens a connection to a broker's host:port.
type DialFunc func(ctx context.Context, addr string) (net.Conn, error)

// settings holds the values from the URI and the Options.
type settings struct {
	user, password string
	clientID       string
	prefetch       Prefetch
	redelivery     Redelivery
	asyncSend      bool // persistent messages are sent without confirmation
	alwaysSync     bool // every message outside a transaction is confirmed
	compress       bool
	dispatchAsync  bool
	exclusive      bool
	hideDuplicates bool          // with failover, a resend of an acknowledged message is not delivered
	sendTimeout    time.Duration // 0 is none
	dial           DialFunc
	tls            *tls.Config
	onError        func(error)
	onState        func(State, error)
	onRetry        func(error)
}

func defaultSettings() settings {
	return settings{
		prefetch:       Prefetch{Queue: 1000, Topic: 32767, Browser: 500, Durable: 100},
		redelivery:     DefaultRedelivery(),
		dispatchAsync:  true,
		hideDuplicates: true,
	}
}

// Option configures Dial. It overrides an option of the same meaning in the URI.
type Option func(*settings)

// WithLogin sets the user name and password of the connection.
func WithLogin(user, password string) Option {
	return func(s *settings) { s.user, s.password = user, password }
}

// WithClientID sets the client id, which durable subscriptions need. No other connection may be
// using it.
func WithClientID(id string) Option { return func(s *settings) { s.clientID = id } }

// WithPrefetch replaces the default prefetch of consumers.
func WithPrefetch(p Prefetch) Option { return func(s *settings) { s.prefetch = p } }

// WithRedelivery replaces the redelivery policy.
func WithRedelivery(r Redelivery) Option { return func(s *settings) { s.redelivery = r } }

// WithCompression compresses the bodies of sent messages.
func WithCompression() Option { return func(s *settings) { s.compress = true } }

// WithDialer replaces how TCP connections are opened, for example through a tunnel. For an ssl://
// address, TLS runs on top of the connection that dial returns. With failover, dial may be called
// for several addresses at once, and must return when its context ends.
func WithDialer(dial DialFunc) Option { return func(s *settings) { s.dial = dial } }

// WithTLS sets the configuration for ssl:// and nio+ssl:// addresses, typically its RootCAs and
// Certificates. Without it, the system's certificate authorities are trusted. It does not encrypt a
// tcp:// address.
//
// The broker's certificate is verified as ActiveMQ's client does it: its common name counts if it
// has no DNS names, and its dates do not count if it is itself in RootCAs. The URI's option
// verifyHostName=false skips the check of the name.
func WithTLS(config *tls.Config) Option { return func(s *settings) { s.tls = config } }

// WithErrorHandler sets the function that receives errors that no call returns: a broker's
// ConnectionError, such as for a failed unconfirmed send, and the reason why the connection failed
// permanently.
func WithErrorHandler(handle func(error)) Option {
	return func(s *settings) { s.onError = handle }
}

// WithStateHandler sets the function that is called when the connection is interrupted, resumed or
// failed. The error is the cause, and nil for Resumed.
func WithStateHandler(handle func(State, error)) Option {
	return func(s *settings) { s.onState = handle }
}

// WithRetryHandler sets the function that receives the error of each failed connection attempt, per
// address, while failover keeps trying: during Dial, and later while the connection is interrupted.
func WithRetryHandler(handle func(error)) Option {
	return func(s *settings) { s.onRetry = handle }
}
