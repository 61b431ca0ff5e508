package messaging

import (
	"cmp"
	"crypto/tls"
	"slices"
	"strings"

	"hopwire/client"
	"hopwire/internal/cli/command"
	"hopwire/internal/config/startscript"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// tlsFlags are the options of commands that can connect to an ssl:// address.
type tlsFlags struct {
	TrustStore    string `name:"trustStore" aliases:"ca" placeholder:"FILE" help:"@tlsTrust"`
	TrustPassword string `name:"trustStorePassword" placeholder:"PASSWORD" help:"Its password."`
	KeyStore      string `name:"keyStore" aliases:"cert" placeholder:"FILE" help:"@tlsKeys"`
	StorePassword string `name:"keyStorePassword" placeholder:"PASSWORD" help:"Its password."`
	KeyPassword   string `name:"keyStoreKeyPassword" placeholder:"PASSWORD" help:"@tlsKeyPassword"`
	KeyFile       string `name:"keyFile" aliases:"key" placeholder:"FILE" help:"@tlsKeyFile"`

	keys *keystore.Context // set by open, if a URL has TLS
}

// open reads the files for a command's URLs. Like ActiveMQ's commands, it takes those that are not
// given from the javax.net.ssl properties in the environment.
func (f *tlsFlags) open(urls ...string) (err error) {
	if !slices.ContainsFunc(urls, func(url string) bool {
		return strings.Contains(strings.ToLower(url), "ssl://")
	}) {
		if *f != (tlsFlags{}) {
			return command.UsageError("the options for TLS need a URL with ssl://; this one is not" +
				" encrypted")
		}
		return nil
	}
	or := func(flag, property string) string {
		return cmp.Or(flag, startscript.Property("javax.net.ssl."+property))
	}
	trusted := cmp.Or(f.TrustStore, variableFor(strings.Join(urls, " "), trustVariable))
	files := keystore.Files{KeyPassword: f.KeyPassword, KeyFile: f.KeyFile,
		KeyStore: or(f.KeyStore, "keyStore"), TrustStore: or(trusted, "trustStore"),
		KeyStorePassword:   or(f.StorePassword, "keyStorePassword"),
		TrustStorePassword: or(f.TrustPassword, "trustStorePassword")}
	if files.KeyStore == "" && files.KeyFile != "" {
		return command.UsageError("--keyFile needs the certificate in --keyStore")
	}
	if f.keys, err = keystore.Open(files); err != nil {
		return command.UsageError(err.Error())
	}
	return nil
}

// option returns the client's option for the files, reading them if open has not been called.
func (f *tlsFlags) option(url string) (client.Option, error) {
	if f.keys == nil {
		if err := f.open(url); err != nil || f.keys == nil {
			return client.WithTLS(nil), err
		}
	}
	c := f.keys.Credentials()
	return client.WithTLS(&tls.Config{RootCAs: c.Trusted, Certificates: c.Certificates}), nil
}
