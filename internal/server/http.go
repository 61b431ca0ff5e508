package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"hopwire/internal/base/platform"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
	"hopwire/internal/server/diskwatch"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store/disk"
	"hopwire/internal/web"
	"hopwire/internal/web/jolokia"
)

// withoutHTTP ends the warning about a web server that cannot be served.
const withoutHTTP = "; the broker runs without its console, API and metrics"

// httpPort is a broker's HTTP server. It opens before the store, so that it answers probes while
// the broker waits as a slave. It is nil if the broker serves no HTTP.
type httpPort struct {
	asked   *HTTPOptions
	plan    *config.Web
	options web.Options
	cancel  context.CancelFunc // ends logins that wait for a directory
	server  *web.Server        // nil while the ports are not open
	refusals
}

// checkHTTP returns the warnings about HTTP. If the options ask for something that cannot be
// served, that is an error.
func (s *Setup) checkHTTP() (warnings []string, err error) {
	plan, warnings, err := s.httpPlan()
	if plan == nil {
		return nil, err
	}
	if err := allbrokers.CheckFile(s.httpPeersFile()); err != nil {
		warnings = append(warnings, err.Error()+"; until then, this broker cannot manage the others")
	}
	if _, err := jolokia.ReadPolicy(s.config.JolokiaPolicy); err != nil {
		warnings = append(warnings, err.Error()+"; Jolokia refuses all requests, so correct it")
	}
	more, err := configcheck.WebFiles(plan, s.options.HTTP.StockPasswords)
	switch o := &s.options.HTTP; {
	case err == nil:
		for _, a := range more {
			warnings = append(warnings, a.String())
		}
		return warnings, nil
	case o.Address != "" || o.Users != "" || o.Realm != "" || o.KeyStore != "":
		return nil, fmt.Errorf("%w: HTTP: %w", ErrRefused, err)
	}
	return []string{fmt.Sprintf("%s: %v%s", plan.Pos, err, withoutHTTP)}, nil
}

// openHTTP begins to serve a broker that has not opened its store yet. It must follow Check, which
// reports the mistakes in the options and the files.
func (s *Setup) openHTTP(b *Broker, waiting *slave) (err error) {
	if plan := s.servedHTTP(); plan != nil {
		b.http, err = s.openPort(b, waiting, plan, &s.options.HTTP, s.httpPeers(b.keys))
	}
	if err != nil {
		return err
	}
	b.networkConsole, err = s.openNetworkConsole(b, waiting)
	if err != nil {
		b.http.close()
	}
	return err
}

// httpPorts returns the HTTP servers that the broker has.
func (b *Broker) httpPorts() []*httpPort {
	return slices.DeleteFunc([]*httpPort{b.http, b.networkConsole},
		func(h *httpPort) bool { return h == nil })
}

func (s *Setup) openPort(b *Broker, waiting *slave, plan *config.Web, o *HTTPOptions,
	peers allbrokers.Options) (_ *httpPort, err error) {
	h := &httpPort{asked: o, plan: plan}
	h.options = web.Options{Hosts: o.Hosts, Allows: plan.Clients.Allows,
		JMXDomain: s.config.JMX.Domain,
		Messages:  plan.HasAPI || o.Messages || o.MessageSessions, MessageSessions: o.MessageSessions,
		PublicURL: plan.PublicURL, Log: b.log, Peers: peers,
		NotReady:  func() string { return h.notReady(b, waiting) },
		NotLive:   func() string { return h.notLive(b) },
		NoClients: func() string { return h.noClients(b, waiting) },
		NotJoined: func() string { return h.notJoined(b, waiting) }}
	h.options.JolokiaPolicy, _ = jolokia.ReadPolicy(s.config.JolokiaPolicy) // Check has warned
	h.options.OnRefusedLogin = func(reason message.Reason, address, user, why string) {
		h.count(b, failure.Failure{Reason: reason, Text: why,
			Client: event.Client{Protocol: "HTTP", User: user, Address: address}})
	}
	for _, p := range plan.Ports {
		port := web.Port{Address: p.Address(), TLS: p.TLS}
		if p.Keys != nil {
			if port.Keys, err = b.keys.Get(*p.Keys); err != nil {
				return nil, err
			}
		}
		h.options.Ports = append(h.options.Ports, port)
	}
	if f := plan.Files; f != nil {
		h.options.Files = &web.Files{Roles: f.Roles,
			Dir: f.Dir, MaxBytes: o.FileServerLimit, Free: disk.Free}
	}
	var ctx context.Context
	ctx, h.cancel = context.WithCancel(context.Background())
	h.options.Login = webLogin(ctx, plan, o)
	h.options.Protection = s.protection(ctx)
	// The master may have the port as well as the store. takeOver tries again. Whether a database
	// has a master is not known yet.
	if err := h.listen(waiting); err != nil && o.Address != "" && s.Database() == "" && !s.InUse() {
		h.close()
		return nil, err
	}
	return h, nil
}

// refusals counts the refused logins of a management port.
type refusals struct {
	ready     atomic.Bool  // the broker has started
	uncounted atomic.Int32 // refused logins that wait for the loop
}

// count passes a failure to the core. A flood must not fill the queue of a loop that hangs.
func (r *refusals) count(b *Broker, f failure.Failure) {
	const maxUncounted = 100
	if !r.ready.Load() || r.uncounted.Load() >= maxUncounted {
		return
	}
	r.uncounted.Add(1)
	b.loop.Post(func() {
		r.uncounted.Add(-1)
		b.core.Fail(f)
	})
}

// webLogin returns the login of a plan's users, or nil if it has none. ctx ends the logins that
// wait for a directory.
func webLogin(ctx context.Context, plan *config.Web, o *HTTPOptions) *web.Login {
	if !plan.HasLogin() {
		return nil
	}
	login := &web.Login{Users: settings.UsersFile(plan.Users), Admins: plan.Admins,
		Readers: plan.Readers, StockPasswords: o.StockPasswords}
	if plan.JAAS != nil {
		realm := settings.JAAS(ctx, plan.JAAS)
		login.Users, login.SignOn = realm, realm.SignOn()
	}
	return login
}

// notReady says why a broker does not serve clients. It names no path or process, because probes
// need no login.
func (h *httpPort) notReady(b *Broker, waiting *slave) string {
	switch {
	case b.stopBegun.Load():
		return "stopping"
	case h.ready.Load():
		return b.notReady()
	case waiting.waitsForLock():
		return "waiting as slave"
	}
	return "starting"
}

// notJoined is notReady, except that a slave passes if its master can rely on it.
func (h *httpPort) notJoined(b *Broker, waiting *slave) string {
	switch {
	case !waiting.waitsForLock():
		return h.notReady(b, waiting)
	case waiting.standsBy():
		return ""
	}
	return "not in step with a master"
}

// noClients is notReady, except that a slave passes while it takes clients for its master.
func (h *httpPort) noClients(b *Broker, waiting *slave) string {
	if b.relay == nil || h.ready.Load() || b.stopBegun.Load() {
		return h.notReady(b, waiting)
	}
	return b.relay.slave.Refusal()
}

// notReady says why a broker that has started does not serve clients, or returns "".
func (b *Broker) notReady() string {
	switch {
	case b.stopBegun.Load():
		return "stopping"
	case b.fence.Open != nil && !b.fence.Open(time.Now()):
		if b.isReplicated() {
			return "waiting for a majority"
		}
		return "waiting for the database"
	case b.identities.ldap != nil && !b.identities.ldap.Known():
		return "waiting for the permissions in LDAP"
	case len(b.listeners) == 0 && len(b.unopened) > 0:
		return "no transport connector is open"
	case b.diskWatch.State() != diskwatch.Serving:
		return "its disk has stalled, and another broker is healthy"
	}
	return b.stalled(stallNotReady)
}

func (h *httpPort) listen(subject operate.Subject) (err error) {
	h.server, err = web.Listen(subject, h.options)
	if errors.Is(err, platform.AddressInUse) && h.asked.AnyPort {
		other, port := h.options, h.plan.Ports[0]
		other.Ports, port.Port = slices.Clone(other.Ports), 0
		other.Ports[0].Address = port.Address()
		h.server, err = web.Listen(subject, other)
	}
	if err != nil {
		flag := "--http"
		if h.asked.Address != "" && h.asked.Address == h.asked.NetworkConsole {
			flag = config.NetworkConsoleVariable
		}
		return message.Errorf(message.Unavailable, "HTTP: %w; choose another address with %s", err, flag)
	}
	for _, url := range h.server.URLs() {
		h.options.Log.Info("serving HTTP", "address", url, "login", h.plan.HasLogin())
	}
	return nil
}

// takeOver serves the broker that has opened its store.
func (h *httpPort) takeOver(subject operate.Subject) error {
	if h.server != nil {
		h.server.SetSubject(subject)
		return nil
	}
	err := h.listen(subject)
	if err != nil && h.asked.Address == "" {
		h.options.Log.Warn(fmt.Sprintf("%s: %v%s", h.plan.Pos, err, withoutHTTP))
		return nil
	}
	return err
}

func (h *httpPort) markReady() { h.ready.Store(true) }

func (h *httpPort) close() {
	if h == nil {
		return
	}
	h.cancel()
	if h.server != nil {
		h.server.Close()
	}
}

// HTTPURLs returns the addresses at which the broker serves HTTP.
func (b *Broker) HTTPURLs() (urls []string) {
	for _, h := range b.httpPorts() {
		if h.server != nil {
			urls = append(urls, h.server.URLs()...)
		}
	}
	return urls
}
