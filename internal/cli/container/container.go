// Package container reads the environment variables and the directories of ActiveMQ's official
// container image. That image applies the variables by editing its files with a shell script. Here
// they become options of the broker instead, so they are never parsed as XML, and no file of the
// image is modified.
package container

import (
	"cmp"
	"crypto/md5"
	"crypto/rand"
	_ "embed" // for DefaultBroker
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"

	"hopwire/internal/config/startscript"
	"hopwire/internal/java/jetty"
	"hopwire/internal/java/jmxremote"
)

// DefaultBroker is the configuration of a container without a mounted file.
//
//go:embed activemq.xml
var DefaultBroker string

const (
	defaultHome = "/opt/apache-activemq"
	// HTTPAddress is the address of the console in ActiveMQ's image.
	HTTPAddress = "0.0.0.0:8161"
	// Started is printed when the broker is ready. Testcontainers' ActiveMQContainer waits for a line
	// that matches ".*Apache ActiveMQ.*started.*".
	Started = "Hopwire, a replacement for Apache ActiveMQ, has started"
	// metricsUser is the user whose password is in HOPWIRE_METRICS_PASSWORD. It sees no message.
	metricsUser = "metrics"
)

// Environment is the configuration that a container's variables and mounts specify.
type Environment struct {
	// File is the path of activemq.xml. Mounted is set if that path exists.
	File    string
	Mounted bool
	// HasJetty is set if the configuration of ActiveMQ's web server is mounted too.
	HasJetty bool
	// Defines are the values of placeholders.
	Defines map[string]string
	// User and Password are the login of clients, or "".
	User, Password string
	// WebUser is the console's administrator, or "" if no password was given for one.
	WebUser string
	// StockWebLogin is set if the administrator's login is a well-known default.
	StockWebLogin bool
	// Notes has a line for each variable that has no effect. No line contains a variable's value.
	Notes []string

	webPassword, metricsPassword string

	home     string
	variable func(name string) string // "" if it is not set
}

var webUserName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[\w.@-]{1,100}$`)
})

// Read reads the variables, and looks for the mounted files.
func Read(lookupEnv func(string) (string, bool)) (*Environment, error) {
	get := func(name string) string {
		value, _ := lookupEnv(name)
		return value
	}
	home := cmp.Or(get("ACTIVEMQ_HOME"), defaultHome)
	base := cmp.Or(get("ACTIVEMQ_BASE"), home)
	conf := cmp.Or(get("ACTIVEMQ_CONF"), filepath.Join(base, "conf"))
	e := &Environment{File: filepath.Join(conf, "activemq.xml"), home: home, variable: get,
		Defines: startscript.FromEnvironment(lookupEnv).Properties(),
		User:    get("ACTIVEMQ_CONNECTION_USER"), Password: get("ACTIVEMQ_CONNECTION_PASSWORD"),
		webPassword: get("ACTIVEMQ_WEB_PASSWORD"), metricsPassword: get("HOPWIRE_METRICS_PASSWORD")}
	e.Mounted = exists(e.File)
	e.HasJetty = exists(filepath.Join(conf, "jetty.xml")) ||
		exists(filepath.Join(conf, "jetty-spring.xml"))
	e.define("activemq.base", base)
	e.define("activemq.conf", conf)
	if get("ACTIVEMQ_OPTS") == "" {
		e.define("jetty.host", "0.0.0.0")
	}
	if (e.User == "") != (e.Password == "") {
		return nil, errors.New("set both ACTIVEMQ_CONNECTION_USER and ACTIVEMQ_CONNECTION_PASSWORD, or" +
			" neither")
	}
	if e.User != "" {
		// Pass expressions instead of the values: a placeholder's value is parsed again, which could
		// alter a password, but the result of an expression is not.
		e.define("activemq.username", "#{systemEnvironment['ACTIVEMQ_CONNECTION_USER']}")
		e.define("activemq.password", "#{systemEnvironment['ACTIVEMQ_CONNECTION_PASSWORD']}")
	}
	if err := e.readWebUser(get("ACTIVEMQ_WEB_USER")); err != nil {
		return nil, err
	}
	return e, nil
}

// exists reports whether path exists. An unreadable file or a broken link counts as existing, so
// that startup reports the error instead of using the default configuration.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, os.ErrNotExist)
}

func (e *Environment) define(name, value string) {
	if _, set := e.Defines[name]; !set {
		e.Defines[name] = value
	}
}

func (e *Environment) readWebUser(name string) error {
	switch {
	case name != "" && !webUserName().MatchString(name):
		return errors.New("ACTIVEMQ_WEB_USER may have up to 100 letters, digits and . _ - @")
	case name == metricsUser && e.metricsPassword != "":
		return errors.New("ACTIVEMQ_WEB_USER names the user of HOPWIRE_METRICS_PASSWORD; choose another")
	case e.webPassword != "":
		e.WebUser = cmp.Or(name, "admin")
		e.StockWebLogin = jetty.IsStock(e.WebUser, e.webPassword)
	case name != "":
		e.Notes = append(e.Notes, "ACTIVEMQ_WEB_USER has no effect without ACTIVEMQ_WEB_PASSWORD")
	}
	return nil
}

// HasWebUsers reports whether the variables give the HTTP port any user.
func (e *Environment) HasWebUsers() bool { return e.WebUser != "" || e.metricsPassword != "" }

// WriteWebUsers writes the users of the HTTP port to a private file in dir, and returns its path.
// If there are no users, it writes one with a random password; the port still answers probes.
func (e *Environment) WriteWebUsers(dir string) (string, error) {
	var text []byte
	add := func(name, password, role string) {
		// The format has no escapes, so a password with a comma can only be written as its digest.
		text = fmt.Appendf(text, "%s: MD5:%x, %s\n", name, md5.Sum([]byte(password)), role)
	}
	if e.WebUser != "" {
		add(e.WebUser, e.webPassword, "admin")
	}
	if e.metricsPassword != "" {
		add(metricsUser, e.metricsPassword, "hopwire-monitor")
	}
	if !e.HasWebUsers() {
		add("nobody", rand.Text(), "viewer")
	}
	path := filepath.Join(dir, "http-users")
	return path, os.WriteFile(path, text, 0o600)
}

// HasJMXUser reports whether a variable for the user of the JMX port is set.
func (e *Environment) HasJMXUser() bool {
	return e.variable("ACTIVEMQ_JMX_USER")+e.variable("ACTIVEMQ_JMX_PASSWORD") != ""
}

// WriteJMXUser writes a private jmx.password and jmx.access to dir, and returns their paths.
func (e *Environment) WriteJMXUser(dir string) (passwordFile, accessFile string, err error) {
	name, password := e.variable("ACTIVEMQ_JMX_USER"), e.variable("ACTIVEMQ_JMX_PASSWORD")
	if !webUserName().MatchString(name) || password == "" {
		return "", "", errors.New("set ACTIVEMQ_JMX_PASSWORD, and ACTIVEMQ_JMX_USER to a name of up to" +
			" 100 letters, digits and . _ - @")
	}
	passwordFile, accessFile = filepath.Join(dir, "jmx.password"), filepath.Join(dir, "jmx.access")
	return passwordFile, accessFile, errors.Join(
		os.WriteFile(passwordFile, []byte(name+" "+jmxremote.Hash(password)+"\n"), 0o600),
		os.WriteFile(accessFile, []byte(name+" "+jmxremote.ReadWrite+"\n"), 0o600))
}
