package datasource

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const mysqlPort = 3306

// mysqlRefused are the properties that name Java code, another way to the server, or a second
// password.
var mysqlRefused = []string{"socketFactory", "propertiesTransform", "authenticationPlugins",
	"credentialType", "tlsSocketType", "socksProxyHost", "localSocket", "pipe", "password2"}

// mysqlUnheeded are the properties that restrict a login or change a session, and have no effect.
var mysqlUnheeded = []string{"restrictedAuth", "disabledAuthenticationPlugins", "sessionVariables"}

// mysqlProperties are the other properties that matter, apart from those that pgjdbc has too.
var mysqlProperties = []string{"database", "catalog", "defaultCatalog", "createDatabaseIfNotExist",
	"useSSL", "requireSSL", "verifyServerCertificate", "trustServerCertificate",
	"disableSslHostnameVerification", "serverSslCert", "trustStore", "trustStorePassword", "keyStore",
	"keyStorePassword", "keyPassword", "fallbackToSystemTrustStore", "fallbackToSystemKeyStore",
	"tlsVersions", "tlsCiphersuites", "allowPublicKeyRetrieval", "serverRSAPublicKeyFile"}

// mysqlSource is Source for Connector/J, of MySQL and of MariaDB.
func (s Settings) mysqlSource(account Account) (out Source, err *Error) {
	if strings.HasSuffix(s.text("socketfactory"), ".StandardSocketFactory") {
		delete(s, "socketfactory")
	}
	if err := s.refuse(mysqlRefused); err != nil {
		return out, err
	}
	out = Source{MySQL: true, User: cmp.Or(s.text("user"), account.Name), Password: s["password"],
		Name: cmp.Or(s.text("catalog"), s.text("defaultcatalog"), s.text("dbname"), s.text("database"))}
	if out.Hosts, err = s.hosts(mysqlPort); err != nil {
		return out, err
	}
	millis, notNumber := strconv.ParseUint(cmp.Or(s.text("connecttimeout"), "0"), 10, 31)
	if notNumber != nil {
		return out, &Error{"connectTimeout of the data source is not a whole number of milliseconds",
			"correct the value"}
	}
	out.ConnectTimeout = time.Duration(millis) * time.Millisecond
	f := flags{Settings: s}
	out.CreateDatabase = f.get("createDatabaseIfNotExist", false)
	out.TLS, err = f.tls()
	out.Unheeded = f.unheeded(out.TLS.Mode)
	return out, cmp.Or(err, f.err)
}

// flags reads the properties that are true or false, and keeps the first error.
type flags struct {
	Settings
	err *Error
}

func (f *flags) get(name string, standard bool) bool {
	value, set := f.Settings[canonical(name)]
	switch value = strings.ToLower(strings.TrimSpace(value)); {
	case !set:
		return standard
	case slices.Contains([]string{"false", "no", "0"}, value):
		return false
	case !slices.Contains([]string{"true", "yes", "1", ""}, value):
		f.err = cmp.Or(f.err, &Error{name + " of the data source has an unknown value",
			"use true or false"})
	}
	return true
}

// unheeded returns the properties that are set and have no effect, although they matter.
func (f *flags) unheeded(mode Mode) (names []string) {
	for _, name := range mysqlUnheeded {
		if f.text(canonical(name)) != "" {
			names = append(names, name)
		}
	}
	// Without TLS, the driver always asks the server for the key that it encrypts the password with.
	if mode == Disable || mode == Prefer {
		if f.text("serverrsapublickeyfile") != "" {
			names = append(names, "serverRSAPublicKeyFile")
		} else if !f.get("allowPublicKeyRetrieval", true) {
			names = append(names, "allowPublicKeyRetrieval")
		}
	}
	return names
}

// mode returns sslMode, or else what the older properties say.
func (f *flags) mode() (Mode, *Error) {
	switch strings.ReplaceAll(strings.ToLower(f.text("sslmode")), "-", "_") {
	case "":
		return f.legacyMode(), nil
	case "disabled", "disable", "false", "0":
		return Disable, nil
	case "preferred":
		return Prefer, nil
	case "required", "trust":
		return Require, nil
	case "verify_ca":
		return VerifyCA, nil
	case "verify_identity", "verify_full", "true", "1":
		return VerifyFull, nil
	}
	return "", &Error{"sslMode of the data source has an unknown value",
		"use one of DISABLED, PREFERRED, REQUIRED, VERIFY_CA, VERIFY_IDENTITY"}
}

// legacyMode follows the driver, or the stricter one where a file may be for two.
func (f *flags) legacyMode() Mode {
	asked := f.get("useSSL", false)
	if f.Driver() == MariaDB {
		switch {
		case !asked:
			return Disable
		case f.get("trustServerCertificate", false):
			return Require
		case f.get("disableSslHostnameVerification", false):
			return VerifyCA
		}
		return VerifyFull
	}
	switch {
	case !f.get("useSSL", true):
		return Disable
	// Before version 8, useSSL=true verified the server by default.
	case f.get("verifyServerCertificate", asked && f.Driver() != MySQL8):
		return VerifyCA
	case f.get("requireSSL", false):
		return Require
	}
	return Prefer
}

func (f *flags) tls() (t TLS, err *Error) {
	if t.Mode, err = f.mode(); err != nil || t.Mode == Disable {
		return t, err
	}
	t.Protocols, t.CipherSuites = f.text("tlsversions"), f.text("tlsciphersuites")
	t.Files.KeyStore, t.Files.KeyPassword = f.text("keystore"), f.Settings["keypassword"]
	t.Files.KeyStorePassword = f.Settings["keystorepassword"]
	t.JVMKeys = t.Files.KeyStore == "" && f.get("fallbackToSystemKeyStore", true)
	if !t.Mode.Verifies() {
		return t, nil
	}
	t.Files.TrustStore = cmp.Or(f.text("truststore"), f.text("serversslcert"))
	t.Files.TrustStorePassword = f.Settings["truststorepassword"]
	t.JVMTrust = t.Files.TrustStore == ""
	switch {
	case strings.HasPrefix(t.Files.TrustStore, "-----BEGIN"):
		return t, &Error{"serverSslCert of the data source is a certificate instead of a path",
			"put the certificate into a file, and name that"}
	case t.JVMTrust && !f.get("fallbackToSystemTrustStore", true):
		return t, &Error{"the data source verifies the server, but trusts no certificate",
			"set trustCertificateKeyStoreUrl, or remove fallbackToSystemTrustStore"}
	}
	return t, nil
}
