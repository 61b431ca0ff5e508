package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/report"
	"hopwire/internal/persistence"
)

// This file answers hopwire report. Members ask each other directly, so they need no master.

// Report implements operate.Subject.
func (m controlSubject) Report(ctx context.Context, q operate.ReportQuery,
) (*operate.Report, error) {
	return m.asSlave.report(ctx, q, &report.Source{Subject: m, History: m.History})
}

// Report implements operate.Subject.
func (x *slave) Report(ctx context.Context, q operate.ReportQuery) (*operate.Report, error) {
	source := &report.Source{Subject: x}
	if x.setup.Replicated() {
		source.History = x.SlaveHistory
	}
	return x.report(ctx, q, source)
}

// report answers in any role. source has what depends on the role.
func (x *slave) report(ctx context.Context, q operate.ReportQuery, source *report.Source,
) (*operate.Report, error) {
	if err := manage.MayChange(ctx); err != nil {
		return nil, err
	}
	if q.Member != "" {
		return x.reportOfMember(ctx, q)
	}
	if x.setup.options.NoHistory {
		source.History = nil
	}
	source.Version = Version
	source.Events = x.setup.recent.After(0)
	source.Settings = x.setup.settingsFiles()
	source.Log = x.log
	return report.Collect(ctx, source, q.CPU), nil
}

func (x *slave) reportOfMember(ctx context.Context, q operate.ReportQuery,
) (*operate.Report, error) {
	x.mu.Lock()
	group := groupOf(x.view)
	dial := x.dial
	x.mu.Unlock()
	// A request must not make the broker connect to an address of its choice.
	isWanted := func(m manage.Member) bool { return m.Address == q.Member }
	if group == nil || !slices.ContainsFunc(group.Members, isWanted) {
		return nil, message.Errorf(message.NotFound, "%.200q is not a member", q.Member)
	}
	conn, err := dial.DialCommands(ctx, q.Member)
	if err != nil {
		fix := "if it runs, run the command there"
		if errors.Is(err, persistence.ErrNoToken) {
			fix = "give them one, or give --url for each member"
		}
		return nil, message.Errorf(message.Unavailable, "cannot ask the member: %w; %s", err, fix)
	}
	defer conn.Close()
	other := control.OnConnection(x.setup.Name(), conn, control.OriginOf(ctx))
	return other.Report(ctx, operate.ReportQuery{CPU: q.CPU})
}

// serveReport answers another member's request for this member's report.
func (b *Broker) serveReport(w http.ResponseWriter, r *http.Request, from control.Origin) {
	isChecked := from == control.FromSocket || from == control.FromLogin
	switch {
	case !isChecked && b.http != nil && b.http.plan.HasLogin():
		control.WriteFailure(w, message.Errorf(message.Denied, "the member's HTTP port needs a login,"+
			" and the port of --url has none; give all members the same HTTP options"))
	case b.forSlaves.Load() != nil:
		control.ServeReport(w, r, controlSubject{b})
	default:
		control.ServeReport(w, r, b.asSlave)
	}
}

// settingsFiles describes the configuration without its secrets.
func (s *Setup) settingsFiles() []operate.ReportFile {
	started := s.config.Describe()
	files := []operate.ReportFile{{Name: "options.txt", Data: s.options.describe()},
		{Name: "settings.txt", Data: []byte(started)}}
	// Some changes wait for a restart, so the reader needs both.
	if latest := s.reloaded.Load(); latest != nil {
		if now := latest.config.Describe(); now != started {
			files = append(files, operate.ReportFile{Name: "settings-reloaded.txt", Data: []byte(now)})
		}
	}
	return files
}

// describe lists the options one by one, so that a new one with a secret is not shown by accident.
func (o *Options) describe() (text []byte) {
	h := &o.HTTP
	switches := map[string]bool{"OneHop": o.OneHop, "NoControl": o.NoControl, "NoWait": o.NoWait,
		"IgnoreSecurity": o.IgnoreSecurity, "IgnoreUnknownPlugins": o.IgnoreUnknownPlugins,
		"StrictListeners": o.StrictListeners, "AllowNewConnectors": o.AllowNewConnectors,
		"OptionalConnectors": o.OptionalConnectors, "NoSharing": o.NoSharing, "NoHistory": o.NoHistory,
		"OpenTelemetry": o.OpenTelemetry, "HTTP.FromFile": h.FromFile, "HTTP.Messages": h.Messages,
		"HTTP.MessageSessions": h.MessageSessions, "HTTP.StockPasswords": h.StockPasswords}
	for _, name := range slices.Sorted(maps.Keys(switches)) {
		text = fmt.Appendf(text, "%s = %t\n", name, switches[name])
	}
	texts := map[string]string{"User": o.User, "HTTP.Address": h.Address, "HTTP.Users": h.Users,
		"HTTP.Realm": h.Realm, "HTTP.KeyStore": h.KeyStore, "JMX.Address": o.JMX.Address,
		"JMX.PublicAddress": o.JMX.PublicAddress, "JMX.PasswordFile": o.JMX.PasswordFile,
		"Clients": o.Clients}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		text = fmt.Appendf(text, "%s = %q\n", name, texts[name])
	}
	text = fmt.Appendf(text, "TraceOneIn = %d\n", o.TraceOneIn)
	return fmt.Appendf(text, "names of Defines = %q\n", slices.Sorted(maps.Keys(o.Defines)))
}
