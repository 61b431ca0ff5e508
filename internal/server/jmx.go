package server

import (
	"context"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
	"hopwire/internal/java/jmxremote"
	"hopwire/internal/manage/operate"
	"hopwire/internal/web"
)

// jmxPort is a broker's JMX port. Like the HTTP port it opens before the store, so that a slave can
// say that it is one. It is nil unless the options ask for it.
type jmxPort struct {
	options web.JMXOptions
	cancel  context.CancelFunc // ends logins that wait for a directory
	server  *web.JMXServer     // nil while the port is not open
	refusals
}

// openJMX begins to serve a broker that has not opened its store yet. It must follow Check.
func (s *Setup) openJMX(b *Broker, waiting *slave) (*jmxPort, error) {
	plan, err := s.jmxPlan()
	if plan == nil {
		return nil, err
	}
	j := &jmxPort{options: web.JMXOptions{Port: web.Port{Address: plan.port.Address()},
		PublicHost: plan.publicHost, PublicPort: plan.publicPort, Log: b.log}}
	j.options.OnRefusedLogin = func(reason message.Reason, address, user, why string) {
		j.count(b, failure.Failure{Reason: reason, Text: why,
			Client: event.Client{Protocol: "JMX", User: user, Address: address}})
	}
	if plan.port.Keys != nil {
		if j.options.Port.Keys, err = b.keys.Get(*plan.port.Keys); err != nil {
			return nil, err
		}
	}
	var ctx context.Context
	ctx, j.cancel = context.WithCancel(context.Background())
	if plan.files != nil {
		j.options.ReadersCannotInvoke = true
		j.options.Login = &web.Login{Users: plan.files, Admins: []string{jmxremote.ReadWrite},
			Readers: []string{jmxremote.ReadOnly}, StockPasswords: s.options.HTTP.StockPasswords}
	} else {
		j.options.Login = webLogin(ctx, plan.httpUsers, &s.options.HTTP)
	}
	// The master may have the port as well as the store. takeOver tries again.
	if err := j.listen(waiting); err != nil && s.Database() == "" && !s.InUse() {
		j.close()
		return nil, err
	}
	return j, nil
}

func (j *jmxPort) listen(subject operate.Subject) (err error) {
	if j.server, err = web.ListenJMX(subject, j.options); err != nil {
		return message.Errorf(message.Unavailable, "JMX: %w; choose another address with --jmx", err)
	}
	j.options.Log.Info("serving JMX", "address", j.server.URL(), "login", j.options.Login != nil,
		"tls", j.options.Port.Keys != nil)
	return nil
}

// jmxSubject gives a stop over JMX its own reason in the log.
type jmxSubject struct{ controlSubject }

// Stop implements operate.Subject.
func (s jmxSubject) Stop() { s.requestStop("requested over JMX") }

// takeOver serves the broker that has opened its store.
func (j *jmxPort) takeOver(b *Broker) error {
	if j == nil {
		return nil
	}
	subject := jmxSubject{controlSubject{b}}
	if j.server == nil {
		return j.listen(subject)
	}
	j.server.SetSubject(subject)
	return nil
}

func (j *jmxPort) markReady() {
	if j != nil {
		j.ready.Store(true)
	}
}

func (j *jmxPort) close() {
	if j == nil {
		return
	}
	j.cancel()
	if j.server != nil {
		j.server.Close()
	}
}

// JMXURL returns the URL of the broker's JMX port, or "" if it has none.
func (b *Broker) JMXURL() string {
	if b.jmx == nil || b.jmx.server == nil {
		return ""
	}
	return b.jmx.server.URL()
}
