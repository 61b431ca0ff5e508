package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"hopwire/internal/bridge"
	"hopwire/internal/config"
	"hopwire/internal/manage"
	"hopwire/internal/manage/eventlog"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store/disk"
)

// Version is Hopwire's version. The chart and the changelog repeat it, and a release's tag must
// agree with it.
const Version = "0.11.0"

// ErrRefused is wrapped by the error for a configuration that would be unsafe to run, for example
// because a security setting is not supported.
var ErrRefused = errors.New("the configuration is refused")

// Options has the fields of hopwire.Options, which documents them. The compiler keeps the two in
// step, because package hopwire converts between them.
type Options struct {
	Compat               int
	Defines              map[string]string
	OneHop               bool
	Clients              string
	NoControl            bool
	NoWait               bool
	IgnoreSecurity       bool
	IgnoreUnknownPlugins bool
	StrictListeners      bool
	AllowNewConnectors   bool
	OptionalConnectors   bool
	NoSharing            bool
	NoHistory            bool
	TraceOneIn           int
	OpenTelemetry        bool
	User, Password       string
	HTTP                 HTTPOptions
	JMX                  JMXOptions
	Position             int
	Log                  *slog.Logger
	OnWait               func(line string)
}

func (o Options) withDefaults() Options {
	if o.Log == nil {
		o.Log = slog.Default()
	}
	if o.OnWait == nil {
		o.OnWait = func(string) {}
	}
	return o
}

// Setup is the validated configuration of one broker, ready to start.
type Setup struct {
	config  *config.Config
	options Options
	file    string   // absolute path for reloading; "" if parsed from a text
	beside  []string // store directories of the brokers in this process
	// reloaded is the latest valid content of the file that a broker of this Setup has read, or nil.
	reloaded atomic.Pointer[Setup]
	// recent is the log for the API's events and for a report. It has the lines of the store and of
	// the slave too, and outlasts a change of the role.
	recent eventlog.Recent
	// keptJMX is the JMX port between two brokers of this Setup; see JMXOptions.KeepOpen.
	keptJMX atomic.Pointer[jmxPort]
}

// Load reads a configuration file.
func Load(path string, o Options) (*Setup, error) {
	c, err := config.Load(path, o.config())
	if err != nil {
		return nil, err
	}
	s, err := newSetup(c, o)
	if err == nil {
		s.file = absolute(path)
	}
	return s, err
}

// Parse is like Load for a text.
func Parse(path, text string, o Options) (*Setup, error) {
	c, err := config.Parse(path, []byte(text), o.config())
	if err != nil {
		return nil, err
	}
	return newSetup(c, o)
}

func (o Options) config() config.Options {
	return config.Options{Compat: o.Compat, Defines: o.Defines, OneHop: o.OneHop,
		Clients: config.Clients(o.Clients), HasLogin: o.User != "", WebRealm: o.HTTP.Realm}
}

func newSetup(c *config.Config, o Options) (*Setup, error) {
	if r := c.Refusals(o.IgnoreSecurity, o.IgnoreUnknownPlugins); len(r) > 0 {
		lines := refusedSettings{ErrRefused.Error() + ":"}
		for _, n := range r {
			lines = append(lines, n.String())
		}
		return nil, append(lines, "(to start anyway, add "+strings.Join(overrides(r), " ")+")")
	}
	if err := o.applyLogin(c.Broker()); err != nil {
		return nil, err
	}
	o.HTTP.correctNotices(c)
	o.JMX.correctNotices(c)
	if err := settings.Check(c.Broker(), c.Compat); err != nil {
		return nil, err
	}
	if err := checkSampling(o.TraceOneIn); err != nil {
		return nil, err
	}
	s := &Setup{config: c, options: o.withDefaults()}
	s.options.Log = s.recent.Tee(s.options.Log)
	return s, nil
}

// refusedSettings is an ErrRefused of several lines.
type refusedSettings []string

func (r refusedSettings) Error() string        { return strings.Join(r, "\n") }
func (r refusedSettings) Is(target error) bool { return target == ErrRefused }

// Unwrap returns one error for each line.
func (r refusedSettings) Unwrap() []error {
	lines := make([]error, len(r))
	for i, l := range r {
		lines[i] = errors.New(l)
	}
	return lines
}

// overrides returns the flags that would allow the refused settings.
func overrides(refused []config.Notice) []string {
	var out []string
	for _, n := range refused {
		flag := "--ignore-security"
		if n.Kind == config.UnknownPlugin {
			flag = "--ignore-unknown-plugins"
		}
		if !slices.Contains(out, flag) {
			out = append(out, flag)
		}
	}
	return out
}

// StoreDirectory returns the absolute path of the store's directory, or "" if the store has
// none.
func (s *Setup) StoreDirectory() string { return configcheck.StoreDirectory(s.config.Broker()) }

// Database names the store's database without its login, or returns "" if the store has none.
func (s *Setup) Database() string { return databaseOf(s.config.Broker()) }

// Relative returns the store's directory as configured if that is a relative path, and otherwise
// "".
func (s *Setup) Relative() string {
	if p := s.config.Broker().Persistence; s.StoreDirectory() != "" && !filepath.IsAbs(p.Directory) {
		return p.Directory
	}
	return ""
}

// InUse reports whether another broker, ActiveMQ or Hopwire, holds the lock of the store's
// directory.
func (s *Setup) InUse() bool {
	dir := s.StoreDirectory()
	if dir == "" {
		return false
	}
	lock, err := os.Open(filepath.Join(dir, "lock"))
	if err != nil { // it was never locked, or the start will report the problem
		return false
	}
	defer lock.Close()
	return disk.InUse(dir)
}

// Name returns the broker's name.
func (s *Setup) Name() string { return s.config.Broker().Name }

// File returns the path of the configuration file.
func (s *Setup) File() string { return s.config.File }

// Unused returns the names in Options.Defines that no placeholder uses, sorted.
func (s *Setup) Unused() []string { return s.config.Unused }

// Notices returns one line for each setting that has no effect or deserves attention.
func (s *Setup) Notices() []string {
	var lines []string
	for _, n := range s.config.Notices {
		lines = append(lines, n.String())
	}
	for _, f := range configcheck.UnsupportedDiscovery(s.config.Broker()) {
		lines = append(lines, f.Line())
	}
	return lines
}

// Remark has the fields of hopwire.Remark, which documents them. The compiler keeps the two in
// step, because package hopwire converts between them.
type Remark struct {
	Ignored bool
	Text    string
	Level   string
}

// Remarks returns the Notices with their severity, except those that Check also returns.
func (s *Setup) Remarks() []Remark {
	var out []Remark
	for _, n := range s.config.Notices {
		out = append(out, Remark{Ignored: n.Kind != config.Warning,
			Text: n.Pos.String() + ": " + n.Message(), Level: string(configcheck.LevelOf(n))})
	}
	return out
}

// GuessedBase says which directory is assumed for ${activemq.base} and how to set another.
func (s *Setup) GuessedBase() string {
	base := s.config.GuessedBase
	if base == "" {
		return ""
	}
	text, fix := configcheck.GuessedBase(base)
	return text + "; " + fix
}

// Compatibility says which ActiveMQ version's defaults apply, and lists the affected defaults. A
// second line names the env file of ActiveMQ's start script, if one was read.
func (s *Setup) Compatibility() []string {
	level := "defaults of ActiveMQ 5.17"
	if s.config.Compat >= 6 {
		level = "defaults of ActiveMQ 5.18 and later"
	} else if !s.config.CompatGiven {
		level += " (--compat=6 for later versions)"
	}
	lines := []string{level + ": " + strings.Join(config.CompatDefaults(s.config.Compat), ", ")}
	if file := s.config.EnvFile; file != "" {
		lines = append(lines, "Java options and directories of "+file)
	}
	return lines
}

// Check returns the warnings that a start would log, one line each.
func (s *Setup) Check() (warnings []string, err error) {
	c := s.config.Broker()
	for _, f := range slices.Concat(configcheck.Broker(c), configcheck.AnswerAtStart(c),
		configcheck.Store(c, s.beside)) {
		if f.Rule == configcheck.OpenListener && s.options.StrictListeners {
			return nil, fmt.Errorf("%w: %s (refused by --strict-listeners)", ErrRefused, f.Line())
		}
		warnings = append(warnings, f.Line())
	}
	for _, f := range configcheck.KeyStores(c) {
		if f.Level == configcheck.Error {
			return nil, fmt.Errorf("%s: %w", f.Pos, f.Err)
		}
		if f.Rule != configcheck.Expiry { // the running broker logs and repeats those
			warnings = append(warnings, f.Line())
		}
	}
	more, err := s.checkHTTP()
	if err != nil {
		return nil, err
	}
	if _, err := s.networkConsolePlan(); err != nil {
		return nil, err
	}
	aboutJMX, err := s.checkJMX()
	if err != nil {
		return nil, err
	}
	// Both ports may have the same users, and so the same warnings.
	aboutJMX = slices.DeleteFunc(aboutJMX, func(w string) bool { return slices.Contains(more, w) })
	return slices.Concat(warnings, s.options.loginWarnings(c), more, aboutJMX), nil
}

// Content says with which messages the broker would start; see configcheck.Content.
func (s *Setup) Content(ctx context.Context, progress func(line string)) (string, error) {
	content := configcheck.Content(ctx, s.config.Broker(), progress)
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	return content, nil
}

// Connectors returns the transport connectors that the broker will open.
func (s *Setup) Connectors() []manage.Connector {
	var out []manage.Connector
	for _, t := range configcheck.Opened(s.config.Broker()) {
		out = append(out, manage.Connector{Name: t.Name, Address: addressOf(t.URI, t.URI.Port)})
	}
	return out
}

// Bridges returns the bridges that the broker will have at its start.
func (s *Setup) Bridges() []manage.Bridge {
	var out []manage.Bridge
	c := s.config.Broker()
	for _, n := range c.Networks {
		state := ""
		if !n.AutoStart {
			state = bridge.Stopped.String()
		}
		if n.Agent != nil {
			out = append(out, manage.Bridge{Name: n.Name, URI: n.URI.String(),
				State: cmp.Or(state, manage.Discovering)})
		}
		for _, l := range n.Links {
			out = append(out, manage.Bridge{Name: n.Name, URI: l.Peers[0].URI.String(),
				Addresses: len(l.Peers), State: state})
		}
	}
	return append(out, unsupportedBridges(c)...)
}

// Routing returns the names of the network connectors that reach consumers at any distance between
// Hopwire brokers.
func (s *Setup) Routing() (names []string) {
	for _, n := range configcheck.Routing(s.config.Broker()) {
		names = append(names, n.Name)
	}
	return names
}

// PortConflict describes a port that the brokers of both setups need, or returns "".
func (s *Setup) PortConflict(o *Setup) string {
	return configcheck.SamePort(s.config.Broker(), o.config.Broker())
}

// ShareProcessWith declares the brokers that run in the same process.
func (s *Setup) ShareProcessWith(others ...*Setup) {
	for _, o := range others {
		s.beside = append(s.beside, filepath.Clean(o.StoreDirectory()))
	}
}

// absolute makes a path absolute, for readers in another working directory. "" stays "".
func absolute(dir string) string {
	if full, err := filepath.Abs(dir); dir != "" && err == nil {
		return full
	}
	return dir
}

// HasScheduler reports whether the broker schedules its clients' messages.
func (s *Setup) HasScheduler() bool { return s.config.Broker().Scheduler != nil }
