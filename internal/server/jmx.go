package server

import (
	"context"
	"log/slog"
	"sync/atomic"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
	"hopwire/internal/java/jmxremote"
	"hopwire/internal/manage/operate"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/web"
)

// jmxPort is a broker's JMX port. Like the HTTP port it opens before the store, so that a slave can
// say that it is one. It is nil unless the options ask for it.
type jmxPort struct {
	options web.JMXOptions
	cancel  context.CancelFunc // ends logins that wait for a directory
	server  *web.JMXServer     // nil while the port is not open
	run     atomic.Pointer[jmxRun]
}

// jmxRun is what a port uses of one Broker. With JMXOptions.KeepOpen, the port outlasts a Broker
// that loses the role of master.
type jmxRun struct {
	broker *Broker
	keys   tlsconfig.Source // nil without TLS
	// keep leaves the port to the next Broker of the Setup, and reports whether there may be one. It
	// is nil for a store whose master never becomes a slave.
	keep func() bool
	refusals
}

// Credentials implements tlsconfig.Source.
func (j *jmxPort) Credentials() *tlsconfig.Credentials { return j.run.Load().keys.Credentials() }

// openJMX begins to serve a broker that has not opened its store yet. It must follow Check.
func (s *Setup) openJMX(ctx context.Context, b *Broker, waiting *slave) (*jmxPort, error) {
	j := s.keptJMX.Swap(nil)
	plan, err := s.jmxPlan()
	if plan == nil || plan.closed != "" {
		j.close()
		return nil, err
	}
	run := &jmxRun{broker: b}
	if plan.port.Keys != nil {
		if run.keys, err = b.keys.Get(*plan.port.Keys); err != nil {
			j.close()
			return nil, err
		}
	}
	if j == nil {
		j = s.newJMXPort(plan, b.log)
	}
	if s.options.JMX.KeepOpen && (s.Replicated() || s.Database() != "") {
		run.keep = func() bool { return s.keepJMX(ctx, j) }
	}
	j.run.Store(run)
	// The master may have the port as well as the store. takeOver tries again.
	if err := j.serve(waiting); err != nil && s.Database() == "" && !s.InUse() {
		j.close()
		return nil, err
	}
	return j, nil
}

// keepJMX keeps a port open until the next Open or the end of ctx, unless ctx has ended.
func (s *Setup) keepJMX(ctx context.Context, j *jmxPort) bool {
	if ctx.Err() != nil {
		return false
	}
	s.keptJMX.Store(j)
	context.AfterFunc(ctx, func() {
		if s.keptJMX.CompareAndSwap(j, nil) {
			j.close()
		}
	})
	return true
}

func (s *Setup) newJMXPort(plan *jmxPlan, log *slog.Logger) *jmxPort {
	java := &s.config.JMX
	j := &jmxPort{options: web.JMXOptions{
		Port:       web.Port{Address: plan.port.Address(), TLS: plan.port.TLS},
		PublicHost: plan.publicHost, PublicPort: plan.publicPort, Path: java.Path, Domain: java.Domain,
		RegistryNeedsTLS: java.RegistryNeedsTLS, Log: log}}
	j.options.OnRefusedLogin = func(reason message.Reason, address, user, why string) {
		run := j.run.Load()
		run.count(run.broker, failure.Failure{Reason: reason, Text: why,
			Client: event.Client{Protocol: "JMX", User: user, Address: address}})
	}
	if plan.port.Keys != nil {
		j.options.Port.Keys = j
	}
	var ctx context.Context
	ctx, j.cancel = context.WithCancel(context.Background())
	j.options.Protection = s.protection(ctx)
	if plan.files != nil {
		j.options.ReadersCannotInvoke = true
		j.options.Login = &web.Login{Users: plan.files, Admins: []string{jmxremote.ReadWrite},
			Readers: []string{jmxremote.ReadOnly}, StockPasswords: s.options.HTTP.StockPasswords}
	} else {
		j.options.Login = webLogin(ctx, plan.httpUsers, &s.options.HTTP)
	}
	return j
}

// serve opens the port unless it is open. The clients of an open port stay connected.
func (j *jmxPort) serve(subject operate.Subject) (err error) {
	if j.server != nil {
		j.server.SetSubject(subject)
		return nil
	}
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
	return j.serve(jmxSubject{controlSubject{b}})
}

func (j *jmxPort) markReady() {
	if j != nil {
		j.run.Load().ready.Store(true)
	}
}

// release ends the broker's use of the port. It closes the port, unless the broker may start again
// as a slave.
func (j *jmxPort) release() {
	if j == nil {
		return
	}
	run := j.run.Load()
	run.ready.Store(false)
	if run.keep != nil && j.server != nil && !run.broker.stopWanted.Load() {
		j.server.SetSubject(run.broker.asSlave)
		if run.keep() {
			return
		}
	}
	j.close()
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
