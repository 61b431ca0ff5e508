package server

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/config"
	"hopwire/internal/config/schema"
	"hopwire/internal/domain/message"
	"hopwire/internal/java/jmxremote"
	"hopwire/internal/netio/address"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/web"
)

// JMXOptions say where and to whom a broker serves JMX over RMI. The zero value opens no port.
type JMXOptions struct {
	// Address is PORT (on loopback), HOST, HOST:PORT or ssl://HOST:PORT. Port 0 is any free one; to
	// any other, Options.Position is added. ssl uses the key store of HTTPOptions, or else that of
	// the broker's sslContext. If the address cannot be served, the broker does not start.
	//
	// The port uses TLS and a password file if ActiveMQ's configuration or Java options ask for them.
	// If such a setting cannot be honoured, the broker starts without the port, and logs why.
	Address string
	// PublicAddress is the HOST or HOST:PORT at which clients reach the port, if a container or a
	// tunnel changes it. The default is java.rmi.server.hostname in ActiveMQ's Java options, or else
	// the address that the client has connected to or, with TLS, a name in the certificate.
	PublicAddress string
	// PasswordFile and AccessFile are the paths of a jmx.password and a jmx.access. The defaults are
	// those in ActiveMQ's Java options, and the jmx.access beside the password file. Without a
	// password file, the users of HTTPOptions log in. An address other than loopback needs users.
	PasswordFile, AccessFile string
	// KeepOpen keeps the port and its clients when the broker ends with ErrLeaseLost, for the next
	// Open of the same Setup. Without that Open, the port closes when the last context ends.
	KeepOpen bool
}

const defaultJMXPort = 1099

// correctNotices removes the notices that ask for a JMX port if there is one.
func (o JMXOptions) correctNotices(c *config.Config) {
	c.Notices = slices.DeleteFunc(c.Notices, func(n config.Notice) bool {
		return o.Address != "" && n.Consequence == schema.JMXPortClosed
	})
}

// jmxPlan is the JMX port that the options and ActiveMQ's files describe.
type jmxPlan struct {
	port       config.WebPort
	publicHost string
	publicPort int
	files      *jmxFiles   // nil without a password file
	httpUsers  *config.Web // they log in if there are no files
	// closed says why the port stays closed: it would be weaker than ActiveMQ's. It is "" otherwise.
	closed string
}

func (p *jmxPlan) hasLogin() bool { return p.files != nil || p.httpUsers.HasLogin() }

// jmxPlan returns nil if no port is asked for. An error is a mistake in the options.
func (s *Setup) jmxPlan() (*jmxPlan, error) {
	o, java := &s.options.JMX, &s.config.JMX
	if o.Address == "" {
		return nil, nil
	}
	plan := &jmxPlan{httpUsers: s.httpUsers()}
	plan.httpUsers.Ports = nil
	if file := cmp.Or(o.PasswordFile, java.PasswordFile); file != "" {
		plan.files = &jmxFiles{file, cmp.Or(o.AccessFile, java.AccessFile)}
		if plan.files.access == "" && (o.PasswordFile != "" || !java.AllMayWrite) {
			plan.files.access = filepath.Join(filepath.Dir(file), "jmx.access")
		}
	} else if o.AccessFile != "" {
		return nil, fmt.Errorf("%w: --jmx-access-file needs --jmx-password-file", ErrRefused)
	}
	if err := s.planJMXPort(plan); err != nil {
		return nil, fmt.Errorf("%w: --jmx %s: %w", ErrRefused, address.Shown(o.Address), err)
	}
	if o.PublicAddress == "" {
		// No client could reach a port on loopback by the machine's public name.
		if !plan.port.IsLoopback() {
			plan.publicHost = java.Host
		}
		return plan, nil
	}
	public, scheme, ok := parseAddress(o.PublicAddress, 0)
	if !ok || scheme != "" || public.Host == "" || public.Port > math.MaxUint16 {
		return nil, fmt.Errorf("%w: --jmx-public-address %s: write HOST or HOST:PORT", ErrRefused,
			address.Shown(o.PublicAddress))
	}
	plan.publicHost = public.Host
	plan.publicPort = public.Port
	return plan, nil
}

func (s *Setup) planJMXPort(plan *jmxPlan) error {
	p, scheme, ok := parseAddress(s.options.JMX.Address, defaultJMXPort)
	if p.Port != 0 {
		p.Port += s.options.Position
	}
	switch {
	case !ok || scheme != "" && scheme != "ssl":
		return errors.New("write PORT, HOST:PORT, ssl://HOST:PORT or off")
	case p.Port > math.MaxUint16:
		return fmt.Errorf("the port must be at most %d", math.MaxUint16)
	}
	h, java := &s.options.HTTP, &s.config.JMX
	keys := s.config.Broker().TLS
	if h.KeyStore != "" {
		keys = keystore.Files{KeyStore: h.KeyStore, KeyStorePassword: h.KeyStorePassword,
			KeyFile: h.KeyFile}
	}
	if java.Keys.KeyStore != "" && (scheme != "ssl" || keys.KeyStore == "") {
		keys = java.Keys // the clients of ActiveMQ's port trust this certificate
	}
	if java.TLS.NeedClientAuth {
		keys.TrustStore, keys.TrustStorePassword = java.Keys.TrustStore, java.Keys.TrustStorePassword
	}
	if scheme == "ssl" || java.TLSSetting != "" {
		p.Keys, p.TLS = &keys, java.TLS
	}
	plan.port = p
	switch plan.closed = s.whyJMXIsWeaker(plan); {
	case plan.closed != "":
	case !p.IsLoopback() && !plan.hasLogin() && !java.CertificateSuffices:
		return errors.New("an address that other machines can reach needs a login; add" +
			" --jmx-password-file FILE or --http-users FILE, or use " + loopback)
	case scheme == "ssl" && keys.KeyStore == "":
		return errors.New("there is no key store; add an <sslContext>, or --http-key-store FILE")
	}
	return nil
}

// whyJMXIsWeaker names a protection of ActiveMQ's JMX port that a plan lacks, with its fix. It
// returns "" if there is none.
func (s *Setup) whyJMXIsWeaker(plan *jmxPlan) string {
	o, h, java := &s.options.JMX, &s.options.HTTP, &s.config.JMX
	switch {
	case java.Unserved != "":
		return java.Unserved + "; correct or remove that setting"
	case java.LoginSetting != "" && o.PasswordFile+h.Users+h.Realm == "":
		return java.LoginSetting + " asks for logins, but not by a password file; name the users with" +
			" --jmx-password-file FILE or --http-realm NAME"
	case java.TLSSetting != "" && plan.port.Keys.KeyStore == "":
		return java.TLSSetting + " asks for TLS, but there is no key store; set javax.net.ssl.keyStore"
	}
	if java.TLSSetting != "" {
		if _, err := keystore.Open(*plan.port.Keys); err != nil {
			return fmt.Sprintf("%s asks for TLS: %v", java.TLSSetting, err)
		}
	}
	if o.PasswordFile == "" && plan.files != nil {
		if _, err := plan.files.read(); err != nil {
			return fmt.Sprintf("ActiveMQ's settings name a password.file: %v", err)
		}
	}
	return ""
}

// jmxStaysClosed begins the warning for jmxPlan.closed.
const jmxStaysClosed = "the JMX port stays closed, because it would be less protected than" +
	" ActiveMQ's: "

// JMXFindings returns what hopwire check reports about the JMX port of a file, for a start with
// these options. Without an address, it reports what would keep the file's port closed, and the
// users of its password file who could not log in.
func JMXFindings(c *config.Config, o JMXOptions) (findings []configcheck.Finding) {
	isAsked := o.Address != ""
	if !isAsked && !c.JMX.IsAskedFor {
		return nil
	}
	o.Address = cmp.Or(o.Address, loopback)
	s := &Setup{config: c, options: Options{JMX: o, HTTP: HTTPOptions{FromFile: true}}}
	warnings, err := s.checkJMX()
	if err != nil {
		warnings = []string{err.Error()}
	}
	for _, text := range warnings {
		f := configcheck.Finding{Level: configcheck.Risk, Rule: configcheck.JMXPort, Pos: c.Broker().Pos,
			Text: text, StrictOnly: true}
		isClosed := strings.HasPrefix(text, jmxStaysClosed)
		if isClosed && c.JMX.Unserved != "" {
			f.Level, f.StrictOnly = configcheck.NotServed, !c.JMX.IsAskedFor
		}
		isOfLoginFile := c.JMX.PasswordFile != "" && strings.HasPrefix(text, c.JMX.PasswordFile+": ")
		if isAsked || isClosed || isOfLoginFile {
			findings = append(findings, f)
		}
	}
	return findings
}

// checkJMX returns the warnings about the JMX port, or an error if it cannot be served.
func (s *Setup) checkJMX() (warnings []string, err error) {
	plan, err := s.jmxPlan()
	if plan == nil {
		return nil, err
	}
	if plan.closed != "" {
		return []string{jmxStaysClosed + plan.closed}, nil
	}
	used := &config.Web{}
	if plan.files == nil {
		used = plan.httpUsers
	} else if warnings, err = plan.files.check(); err != nil {
		return nil, fmt.Errorf("%w: JMX: %w", ErrRefused, err)
	}
	used.Ports = []config.WebPort{plan.port}
	more, err := configcheck.WebFiles(used, s.options.HTTP.StockPasswords)
	if err != nil {
		return nil, fmt.Errorf("%w: JMX: %w", ErrRefused, err)
	}
	for _, a := range more {
		warnings = append(warnings, a.String())
	}
	isOpen := !plan.hasLogin() && !plan.port.TLS.NeedClientAuth && !s.config.Broker().DemandsLogins()
	if isOpen && s.config.Broker().Authenticates() {
		warnings = append(warnings, "clients must log in, but the JMX port has no login, so any user of"+
			" this machine can read and delete messages; add --jmx-password-file FILE")
	}
	return warnings, nil
}

// JMXURL returns the URL at which the broker will serve JMX, or "".
func (s *Setup) JMXURL() string {
	if plan, _ := s.jmxPlan(); plan != nil && plan.closed == "" { // Check reports a mistake
		return web.JMXURL(plan.port.Address(), s.config.JMX.Path)
	}
	return ""
}

// jmxFiles has the paths of a jmx.password and a jmx.access. They are read at each login. If
// access is "", every user may write.
type jmxFiles struct{ password, access string }

func (f *jmxFiles) read() (*jmxremote.Users, error) {
	passwords, err := config.ReadRegularFile(f.password)
	if err != nil {
		return nil, fmt.Errorf("cannot read the password file: %w", err)
	}
	var levels []byte
	if f.access != "" {
		if levels, err = config.ReadRegularFile(f.access); err != nil {
			return nil, fmt.Errorf("cannot read the access file: %w; name it with --jmx-access-file", err)
		}
		levels = append([]byte{}, levels...) // for Parse, an empty file is not nil
	}
	users, err := jmxremote.Parse(passwords, levels)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.password, err)
	}
	return users, nil
}

func (f *jmxFiles) check() (warnings []string, err error) {
	users, err := f.read()
	if err != nil {
		return nil, err
	}
	for _, problem := range users.Problems {
		warnings = append(warnings, f.password+": "+problem.Error())
	}
	return warnings, nil
}

// Authenticate implements access.Authenticator. A user's only group is the level of access.
func (f *jmxFiles) Authenticate(l access.Login) (message.Principal, error) {
	users, err := f.read()
	if err != nil {
		return message.Principal{}, access.UncheckedLogin(&access.Outage{Err: err})
	}
	if level, ok := users.Check(l.UserName, l.Password); ok {
		return message.Principal{User: l.UserName, Groups: []string{level}}, nil
	}
	return message.Principal{}, access.InvalidLogin(l.UserName, nil)
}
