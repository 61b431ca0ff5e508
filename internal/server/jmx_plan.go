package server

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"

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
	Address string
	// PublicAddress is the HOST or HOST:PORT at which clients reach the port, if a container or a
	// tunnel changes it. The default is java.rmi.server.hostname in ActiveMQ's Java options, or else
	// the address that the client has connected to.
	PublicAddress string
	// PasswordFile and AccessFile are the paths of a jmx.password and a jmx.access. The defaults are
	// those in ActiveMQ's Java options, and the jmx.access beside the password file. Without a
	// password file, the users of HTTPOptions log in. An address other than loopback needs users.
	PasswordFile, AccessFile string
}

const defaultJMXPort = 1099

// correctNotices removes the notices that ask for a JMX port if there is one.
func (o JMXOptions) correctNotices(c *config.Config) {
	c.Notices = slices.DeleteFunc(c.Notices, func(n config.Notice) bool {
		return o.Address != "" && n.Consequence == schema.JMXPortClosed
	})
}

// jmxPlan is the JMX port that the options and ActiveMQ's Java options describe.
type jmxPlan struct {
	port       config.WebPort
	publicHost string
	publicPort int
	files      *jmxFiles   // nil without a password file
	httpUsers  *config.Web // they log in if there are no files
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
		plan.files = &jmxFiles{file,
			cmp.Or(o.AccessFile, java.AccessFile, filepath.Join(filepath.Dir(file), "jmx.access"))}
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
	case !p.IsLoopback() && !plan.hasLogin():
		return errors.New("an address that other machines can reach needs a login; add" +
			" --jmx-password-file FILE or --http-users FILE, or use " + loopback)
	}
	if h := &s.options.HTTP; scheme == "ssl" {
		p.Keys = &s.config.Broker().TLS
		if h.KeyStore != "" {
			p.Keys = &keystore.Files{KeyStore: h.KeyStore, KeyStorePassword: h.KeyStorePassword,
				KeyFile: h.KeyFile}
		}
		if p.Keys.KeyStore == "" {
			return errors.New("there is no key store; add an <sslContext>, or --http-key-store FILE")
		}
	}
	plan.port = p
	return nil
}

// checkJMX returns the warnings about the JMX port, or an error if it cannot be served.
func (s *Setup) checkJMX() (warnings []string, err error) {
	plan, err := s.jmxPlan()
	if plan == nil {
		return nil, err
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
	if !plan.hasLogin() && s.config.Broker().Authenticates() {
		warnings = append(warnings, "clients must log in, but the JMX port has no login, so any user of"+
			" this machine can read and delete messages; add --jmx-password-file FILE")
	}
	return warnings, nil
}

// JMXURL returns the URL at which the broker will serve JMX, or "".
func (s *Setup) JMXURL() string {
	if plan, _ := s.jmxPlan(); plan != nil { // Check reports a mistake
		return web.JMXURL(plan.port.Address())
	}
	return ""
}

// jmxFiles has the paths of a jmx.password and a jmx.access. They are read at each login.
type jmxFiles struct{ password, access string }

func (f *jmxFiles) read() (*jmxremote.Users, error) {
	passwords, err := config.ReadRegularFile(f.password)
	if err != nil {
		return nil, fmt.Errorf("cannot read the password file: %w", err)
	}
	levels, err := config.ReadRegularFile(f.access)
	if err != nil {
		return nil, fmt.Errorf("cannot read the access file: %w; name it with --jmx-access-file", err)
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
