package jdbc

import (
	"crypto/x509"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/config"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/need"
	"hopwire/test/kit/postgres"
)

// session connects to a JDBC URL. It returns whether the session is encrypted, the subject of its
// certificate and its search path, or else the error.
func session(t *testing.T, url string) string {
	t.Helper()
	c, err := config.Parse("f.xml", []byte(`<broker><persistenceAdapter><jdbcPersistenceAdapter>
		<dataSource><bean class="org.postgresql.ds.PGSimpleDataSource"><property name="url" value="`+
		html.EscapeString(url)+`"/></bean></dataSource></jdbcPersistenceAdapter></persistenceAdapter>
		</broker>`), config.Options{Defines: map[string]string{"user.home": t.TempDir()}})
	if err != nil {
		t.Fatal(err)
	}
	settings, err := ConnConfig(c.Broker().Persistence.Database)
	if err != nil {
		return err.Error()
	}
	conn, err := pgx.ConnectConfig(t.Context(), settings)
	if err != nil {
		return err.Error()
	}
	defer conn.Close(t.Context())
	var out string
	if err := conn.QueryRow(t.Context(), `select format('tls=%s client=%s path=%s', ssl, client_dn,
		current_setting('search_path')) from pg_stat_ssl where pid = pg_backend_pid()`).
		Scan(&out); err != nil {
		t.Fatal(err)
	}
	return out
}

func private(t *testing.T, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestConnectionsAreMadeAsPgjdbcMakesThem(t *testing.T) {
	need.Slow(t)
	need.OpenSSL(t)
	ca := certs.NewCA(t, "CA")
	own, client := ca.Issue("CN=db", certs.Hosts("localhost")), ca.Issue("CN=hub")
	root := certs.File(t, "root.crt", ca.CertificatePEM())
	server := postgres.Start(t, "ssl=on", "ssl_ca_file="+root,
		"ssl_key_file="+private(t, own.KeyPEM()),
		"ssl_cert_file="+certs.File(t, "db.crt", own.CertificatePEM()))
	der, err := x509.MarshalPKCS8PrivateKey(client.Key)
	if err != nil {
		t.Fatal(err)
	}
	encrypted, err := exec.Command("openssl", "pkcs8", "-topk8", "-in", private(t, client.KeyPEM()),
		"-outform", "DER", "-v1", "PBE-MD5-DES", "-provider", "legacy", "-provider", "default",
		"-passout", "pass:key-secret").Output()
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"PGHOST": "/nowhere", "PGSSLMODE": "wrong",
		"PGPASSWORD": postgres.Password, "PGOPTIONS": "-c search_path=env", "PGSSLROOTCERT": "/none"} {
		t.Setenv(name, value)
	}
	cert := "&sslcert=" + certs.File(t, "hub.crt", client.CertificatePEM())
	other := certs.File(t, "other.crt", certs.NewCA(t, "Other").CertificatePEM())
	for _, tt := range []struct{ host, parameters, want string }{
		{"127.0.0.1", "", `tls=t client= path="$user"`},
		{"127.0.0.1", "&sslmode=disable&options=-c%20search_path=mq", "tls=f client= path=mq"},
		{"127.0.0.1", "&sslmode=allow", "tls=f"},
		{"127.0.0.1", "&sslmode=require&sslrootcert=" + other, "tls=t"},
		{"127.0.0.1", "&sslmode=verify-ca&sslrootcert=" + root, "tls=t"},
		{"127.0.0.1", "&sslmode=verify-ca&sslrootcert=" + other, "failed to verify certificate"},
		{"localhost", "&ssl=true&sslrootcert=" + root, "tls=t"},
		{"127.0.0.1", "&ssl=true&sslrootcert=" + root, "failed to verify certificate"},
		{"localhost", "&ssl=true", ".postgresql/root.crt"},
		{"localhost", cert + "&sslkey=" + private(t, der), "client=/CN=hub"},
		{"localhost", cert + "&sslpassword=key-secret&sslkey=" + private(t, encrypted), "client=/CN=hub"},
		{"localhost", cert + "&sslpassword=bad-secret&sslkey=" + private(t, encrypted),
			"the password of the private key is wrong; correct"},
		{"localhost", "&sslpassword=" + certs.Password + "&sslkey=" +
			certs.File(t, "hub.p12", client.PKCS12()), "client=/CN=hub"},
		{"localhost", "&password=", "empty password"},
		{"localhost", "&password=bad-secret", "password authentication failed"},
		{"localhost", "&options=-c%20default_transaction_read_only=on", "read only"},
	} {
		got := session(t, fmt.Sprintf("jdbc:postgresql://%s:%d/%s?user=%s&password=%s%s", tt.host,
			server.Port, postgres.Database, postgres.User, postgres.Password, tt.parameters))
		if !strings.Contains(got, tt.want) || strings.Contains(got, "-secret") {
			t.Errorf("%s%s: %s, want %s", tt.host, tt.parameters, got, tt.want)
		}
	}
}
