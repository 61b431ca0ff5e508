package jaas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/java/jasypt"
	"hopwire/internal/security/ldap"
	"hopwire/internal/security/oidc"
)

const (
	activeMQ   = "org.apache.activemq.jaas." // the prefix of ActiveMQ's classes and of some options
	karafClass = "org.apache.karaf.jaas.modules.properties.PropertiesLoginModule"
)

// builder creates one module of a realm from its options.
type builder struct {
	ctx     context.Context //nolint:containedctx // ends the requests of the module
	env     *Options
	options map[string]string
	realm   *realm
}

// module creates a module. The error carries a fix; see package advice.
func (b builder) module(class string) (module, error) {
	switch class {
	case activeMQ + "PropertiesLoginModule":
		return propertiesModule{
			users:  addFile(b, b.path("properties.user", "user"), passwordsFormat),
			groups: addFile(b, b.path("properties.group", "group"), groupsFormat)}, nil
	case activeMQ + "TextFileCertificateLoginModule":
		for _, name := range []string{"textfiledn.user", "textfiledn.group"} {
			if b.options[activeMQ+name] == "" {
				return nil, advice.New("option "+activeMQ+name+" is missing", "set it to a file name")
			}
		}
		return certificateModule{
			users:  addFile(b, b.path("textfiledn.user", ""), subjectsFormat),
			groups: addFile(b, b.path("textfiledn.group", ""), groupsFormat)}, nil
	case activeMQ + "GuestLoginModule":
		return guestModule{user: cmp.Or(b.options[activeMQ+"guest.user"], "guest"),
			group:               cmp.Or(b.options[activeMQ+"guest.group"], "guests"),
			onlyWithoutPassword: b.isTrue("credentialsInvalidate")}, nil
	case activeMQ + "LDAPLoginModule":
		return b.ldap(b.options)
	case activeMQ + "EncryptableLDAPLoginModule":
		options := maps.Clone(b.options)
		variable := cmp.Or(options["passwordEnvName"], jasypt.PasswordVariable)
		err := decrypt(options, variable, jasypt.Cipher{Algorithm: options["encryptionAlgorithm"],
			Password: cmp.Or(options["encryptionPassword"], b.env.Getenv(variable))})
		if err != nil {
			return nil, err
		}
		return b.ldap(options)
	case oidcClass:
		return b.token(oidc.Artemis)
	case oauth2Class:
		return b.token(oidc.ActiveMQ)
	case httpClass:
		return b.http()
	case karafClass:
		users := addFile(b, cmp.Or(b.options["users"], b.env.KarafUsers), karafUsersFormat)
		users.reload = true // Karaf reads it at each login
		return karafModule{users}, nil
	}
	return nil, advice.Add(fmt.Errorf("login module %.200q is not supported", class), "use "+activeMQ+
		"PropertiesLoginModule, GuestLoginModule, TextFileCertificateLoginModule, LDAPLoginModule or"+
		" OAuth2LoginModule; or move your own code into a service that "+httpClass+" asks")
}

func (b builder) isTrue(option string) bool { return strings.EqualFold(b.options[option], "true") }

// path returns the file that an option names, in baseDir or beside login.config. Java appends even
// an absolute name to that directory; if no such file exists, the name counts as written.
func (b builder) path(option, fallback string) string {
	name := cmp.Or(b.options[activeMQ+option], fallback)
	path := filepath.Join(cmp.Or(b.options["baseDir"], filepath.Dir(b.env.File)), name)
	if _, err := os.Stat(path); err != nil && filepath.IsAbs(name) {
		return name
	}
	return path
}

func (b builder) ldap(options map[string]string) (module, error) {
	d, err := ldap.New(options, b.env.DirectoryTLS)
	return ldapModule{d}, err
}

// decrypt replaces the ENC(...) values. variable is where the cipher's password comes from.
func decrypt(values map[string]string, variable string, c jasypt.Cipher) (err error) {
	// The keys are sorted, because Poll would take a different error for a change of the file.
	for _, key := range slices.Sorted(maps.Keys(values)) {
		text, encrypted := jasypt.Encrypted(values[key])
		if !encrypted {
			continue
		}
		if values[key], err = c.Decrypt(text); errors.Is(err, jasypt.ErrNoPassword) {
			return advice.New("there are encrypted values",
				"put the encryption password into the environment variable "+variable)
		} else if err != nil {
			return fmt.Errorf("%.100q: %w", key, err)
		}
	}
	return nil
}

// guestModule is ActiveMQ's GuestLoginModule.
type guestModule struct {
	user, group         string
	onlyWithoutPassword bool
}

func (m guestModule) login(_ context.Context, c credentials) (identity, error) {
	if m.onlyWithoutPassword && c.password != "" {
		return identity{}, errIgnored
	}
	return identity{name: m.user, groups: []string{m.group}, guest: true}, nil
}

// ldapModule is ActiveMQ's LDAPLoginModule.
type ldapModule struct{ directory *ldap.Directory }

func (m ldapModule) login(ctx context.Context, c credentials) (identity, error) {
	switch {
	case c.subject != "":
		return identity{}, errNoUserName
	case c.isToken: // a failed bind could lock the account of the name that came with it
		return identity{}, errors.New("a token is not sent to the directory")
	case c.user == "":
		return identity{}, errIgnored // as in ActiveMQ, so that a guest module can follow
	}
	groups, err := m.directory.Login(ctx, c.user, c.password)
	return identity{name: c.user, groups: groups}, err
}
