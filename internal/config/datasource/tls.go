package datasource

import (
	"os"
	"path/filepath"
	"strings"

	"hopwire/internal/netio/tlsconfig/keystore"
)

// Mode is an sslmode.
type Mode string

// The modes. Only the last two verify the server.
const (
	Disable    Mode = "disable"
	Allow      Mode = "allow"  // TLS only if the server refuses plain text
	Prefer     Mode = "prefer" // plain text only if the server refuses TLS
	Require    Mode = "require"
	VerifyCA   Mode = "verify-ca"
	VerifyFull Mode = "verify-full" // also checks the host name
)

// Verifies reports whether the server's certificate is checked.
func (m Mode) Verifies() bool { return m == VerifyCA || m == VerifyFull }

// TLS is how connections are encrypted.
type TLS struct {
	Mode Mode
	// Files has the client's key, and the authorities that the server is verified with. Without a
	// TrustStore those are the system's.
	Files keystore.Files `json:"-"`
	// JVMKeys and JVMTrust are set if the key store or the trust store is that of the javax.net.ssl
	// properties, which the caller knows.
	JVMKeys, JVMTrust bool
	// Protocols and CipherSuites are Java's names, separated by commas; "" is the default.
	Protocols, CipherSuites string

	Direct         bool   // sslNegotiation=direct
	ChannelBinding string // disable, prefer or require
}

func (s Settings) tls(account Account) (t TLS, err *Error) {
	mode, err := s.choice("sslmode", "prefer", "disable", "allow", "require", "verify-ca",
		"verify-full")
	if err != nil {
		return t, err
	}
	t.Mode = Mode(mode)
	// Unlike in libpq, ssl=true verifies the server. So does ssl without a value.
	if _, set := s["ssl"]; set && s.text("sslmode") == "" &&
		(s.text("ssl") == "" || strings.EqualFold(s.text("ssl"), "true")) {
		t.Mode = VerifyFull
	}
	if t.ChannelBinding, err = s.choice("channelBinding", "prefer", "disable", "require"); err != nil {
		return t, err
	}
	negotiation, err := s.choice("sslNegotiation", "postgres", "direct")
	if err != nil || t.Mode == Disable {
		return t, err
	}
	t.Direct = negotiation == "direct"
	switch strings.TrimPrefix(s.text("sslfactory"), "org.postgresql.ssl.") {
	case "", "LibPQFactory", "jdbc4.LibPQFactory":
		t.Files = s.files(filepath.Join(account.Home, ".postgresql"), t.Mode)
	case "NonValidatingFactory":
		if t.Mode.Verifies() {
			t.Mode = Require
		}
	case "DefaultJavaSSLFactory":
		t.JVMKeys, t.JVMTrust, t.Mode = true, true, verifying(t.Mode)
	case "SingleCertValidatingFactory":
		path, ok := strings.CutPrefix(s.text("sslfactoryarg"), "file:")
		if !ok || path == "" {
			return t, &Error{"sslfactoryarg of the data source does not begin with file:",
				"remove sslfactory, and name the certificate's file in sslrootcert"}
		}
		t.Files.TrustStore, t.Mode = path, verifying(t.Mode)
	default:
		return t, &Error{"sslfactory of the data source is a Java class that Hopwire does not know",
			"remove it, and use sslmode, sslrootcert, sslcert and sslkey"}
	}
	return t, nil
}

// verifying returns the mode for a socket factory that always checks the server's certificate.
func verifying(m Mode) Mode {
	if m == VerifyFull {
		return m
	}
	return VerifyCA
}

// files returns the files that the settings name, or else those in pgjdbc's default directory.
func (s Settings) files(defaults string, mode Mode) (f keystore.Files) {
	file := func(name, standard string) string {
		if _, set := s[name]; set {
			return s.text(name)
		}
		return filepath.Join(defaults, standard)
	}
	if root := file("sslrootcert", "root.crt"); mode.Verifies() && root != "system" {
		f.TrustStore = root
	}
	cert, key := file("sslcert", "postgresql.crt"), file("sslkey", "postgresql.pk8")
	_, noCert := os.Stat(cert)
	_, noKey := os.Stat(key)
	switch ext := strings.ToLower(filepath.Ext(key)); {
	case ext == ".p12" || ext == ".pfx":
		f.KeyStore = key
	case cert == "" || key == "":
	case s.text("sslcert")+s.text("sslkey") != "" || noCert == nil && noKey == nil:
		f.KeyStore, f.KeyFile = cert, key
	}
	if f.KeyStore != "" {
		f.KeyStorePassword = s["sslpassword"]
	}
	return f
}
