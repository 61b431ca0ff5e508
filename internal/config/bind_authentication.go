package config

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"hopwire/internal/config/spring"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// loginConfigProperty is the system property that names login.config.
const loginConfigProperty = "java.security.auth.login.config"

// loginPlaceholder finds the system properties that login.config uses.
var loginPlaceholder = regexp.MustCompile(`\$\{([^}\n]+)\}`)

// loginPath finds the paths in login.config that begin with one of ActiveMQ's directories.
var loginPath = regexp.MustCompile(`\$\{(activemq\.(?:base|data|home))\}([^"';\n]*)`)

const maxLoginPlaceholders = 1000

// JAAS is one of the three JAAS plugins. Its files are read by package security/jaas, because they
// can change while the broker runs.
type JAAS struct {
	Pos  Pos
	File string // the path of login.config
	// The realms for logins by password and by certificate; "" if the plugin has no such logins.
	PasswordRealm, CertificateRealm string
	UsePrincipalName                bool // useAuthenticatedPrincipalForJMSXUserID
	// TrustStore is that of javax.net.ssl.trustStore. Java uses it for ldaps, and not <sslContext>.
	TrustStore keystore.Files

	properties map[string]string
	lookupEnv  func(string) (string, bool)
}

// Properties returns Java's system properties, which login.config may use.
func (j *JAAS) Properties() map[string]string { return j.properties }

// Getenv returns an environment variable, or "".
func (j *JAAS) Getenv(name string) string {
	value, _ := j.lookupEnv(name)
	return value
}

// Authenticates reports whether clients must log in.
func (b *Broker) Authenticates() bool { return b.Auth != nil || b.JAAS != nil }

// DemandsLogins reports whether a client needs a login to read some of the broker's messages.
func (b *Broker) DemandsLogins() bool {
	isOpen := b.Auth != nil && b.Auth.Anonymous && b.Authorization == nil
	return b.Authenticates() && !isOpen
}

func isAuthentication(plugin *bean) bool {
	return strings.HasSuffix(plugin.el.Name, "AuthenticationPlugin")
}

// authentication binds the last authentication plugin. In ActiveMQ that one sees a login first, and
// the others then leave the connection alone.
func (b *builder) authentication(broker *bean, out *Broker) {
	var last *bean
	for _, p := range broker.many("plugins") {
		if !isAuthentication(p) {
			continue
		}
		if last != nil {
			b.Risk(last.pos, "<%s> is followed by <%s> in line %d", last.el.Name, p.el.Name, p.pos.Line).
				So("only the last authentication plugin checks logins, as in ActiveMQ").
				Fix("keep one; a realm of login.config can combine several kinds of users")
		}
		last = p
	}
	switch {
	case last == nil:
	case last.el.Name == "simpleAuthenticationPlugin":
		out.Auth = b.simpleAuth(last)
	default:
		out.JAAS = b.jaas(last)
		out.JAAS.UsePrincipalName = broker.bool("useAuthenticatedPrincipalForJMSXUserID")
	}
}

func (b *builder) jaas(n *bean) *JAAS {
	realm := func(attribute string) string {
		if n.text(attribute) == "" {
			b.Problem(n.at(attribute), "%s on <%s> is empty", attribute, n.el.Name).
				Fix("name a realm of login.config")
		}
		return n.text(attribute)
	}
	j := b.loginConfig(n.pos)
	switch n.el.Name {
	case "jaasCertificateAuthenticationPlugin":
		j.CertificateRealm = realm("configuration")
	case "jaasDualAuthenticationPlugin":
		j.PasswordRealm, j.CertificateRealm = realm("configuration"), realm("sslConfiguration")
	default:
		j.PasswordRealm = realm("configuration")
	}
	return j
}

// loginConfig locates login.config, and collects the properties that it may use.
func (b *builder) loginConfig(at Pos) *JAAS {
	j := &JAAS{Pos: at, properties: b.doc.SystemProperties(), lookupEnv: b.doc.LookupEnv}
	j.File = filepath.Join(j.properties["activemq.conf"], "login.config")
	if location := b.doc.JVMProperty(loginConfigProperty); location != "" {
		// In Java a leading = means that this file replaces all others.
		path, _, err := spring.FilePath(strings.TrimPrefix(location, "="))
		j.File = path
		if err != nil {
			b.Problem(at, "%s is not a valid location: %v", loginConfigProperty, err).
				Fix("give the path of login.config")
		}
	}
	j.TrustStore = b.sslProperties(at)
	j.TrustStore.KeyStore, j.TrustStore.KeyStorePassword = "", ""
	// A definition that only login.config uses must not count as unused.
	text, _ := spring.ReadRegularFile(j.File) // a failure is reported with the file's other mistakes
	for _, m := range loginPlaceholder.FindAllSubmatch(text, maxLoginPlaceholders) {
		if value := b.doc.JVMProperty(string(m[1])); value != "" {
			j.properties[string(m[1])] = value
		}
	}
	b.noteLoginFiles(string(text), j.properties)
	return j
}

// noteLoginFiles records the files that login.config names below ActiveMQ's directories, so that
// the broker does not leave them behind; see usesFormerFiles.
func (b *builder) noteLoginFiles(text string, properties map[string]string) {
	for _, m := range loginPath.FindAllStringSubmatch(text, maxLoginPlaceholders) {
		path := properties[m[1]] + strings.ReplaceAll(m[2], "${/}", "/")
		if !isDirectory(path) {
			b.doc.NoteFile(path)
			continue
		}
		// This is a baseDir, and other options name the files in it.
		entries, _ := os.ReadDir(path)
		for _, e := range entries {
			if !e.IsDir() && strings.Contains(text, e.Name()) {
				b.doc.NoteFile(filepath.Join(path, e.Name()))
			}
		}
	}
}
