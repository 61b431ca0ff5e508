package jdbc

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"database/sql"
	"encoding/pem"
	"errors"
	"fmt"
	"html"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"hopwire/internal/config"
	"hopwire/internal/netio/tlsconfig"
	store "hopwire/internal/store/mysql"
	"hopwire/internal/store/sqlstore"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/mariadb"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func serversOf(t *testing.T, url string, defines map[string]string) ([]*mysql.Config, error) {
	t.Helper()
	c, err := config.Parse("f.xml", []byte(`<broker><persistenceAdapter><jdbcPersistenceAdapter>
		<dataSource><bean class="com.mysql.cj.jdbc.MysqlDataSource"><property name="url" value="`+
		html.EscapeString(url)+`"/></bean></dataSource></jdbcPersistenceAdapter></persistenceAdapter>
		</broker>`), config.Options{Defines: defines})
	if err != nil {
		t.Fatal(err)
	}
	return MySQLServers(c.Broker().Persistence.Database)
}

// tlsVersion connects to a JDBC URL, and returns the session's version of TLS, or else the error.
func tlsVersion(t *testing.T, url string, defines map[string]string) string {
	t.Helper()
	servers, err := serversOf(t, url, defines)
	if err != nil {
		return err.Error()
	}
	connector, err := mysql.NewConnector(servers[0])
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	var name, version string
	if err := db.QueryRow(`SHOW STATUS LIKE 'Ssl_version'`).Scan(&name, &version); err != nil {
		return err.Error()
	}
	return "[" + version + "]"
}

func TestConnectionsAreMadeAsConnectorJMakesThem(t *testing.T) {
	need.Slow(t)
	ca := certs.NewCA(t, "CA")
	own, client := ca.Issue("CN=db", certs.Hosts("localhost")), ca.Issue("CN=hub")
	root := certs.File(t, "root.crt", ca.CertificatePEM())
	plain, secure := mariadb.Start(t, "skip-ssl"), mariadb.Start(t, "ssl-ca="+root,
		"ssl-key="+private(t, own.KeyPEM()), "ssl-cert="+certs.File(t, "db.crt", own.CertificatePEM()))
	secure.Exec(t, "CREATE USER hub IDENTIFIED BY '"+mariadb.Password+"' REQUIRE X509;"+
		" GRANT ALL ON mq.* TO hub")
	trustStore := certs.File(t, "trust.jks", certs.JKS(nil, ca))
	trust := "&trustCertificateKeyStorePassword=" + certs.Password +
		"&trustCertificateKeyStoreUrl=file:" + trustStore
	key := "&user=hub&clientCertificateKeyStoreUrl=file:" + certs.File(t, "hub.p12", client.PKCS12()) +
		"&clientCertificateKeyStorePassword="
	other := certs.File(t, "other.crt", certs.NewCA(t, "Other").CertificatePEM())
	jvm := map[string]string{"javax.net.ssl.trustStore": other}
	for _, tt := range []struct {
		server                 *mariadb.Server
		host, parameters, want string
	}{
		{plain, "127.0.0.1", "", "[]"},
		{plain, "127.0.0.1", "&requireSSL=true", "does not support TLS"},
		{plain, "localhost", "&verifyServerCertificate=true", "does not support TLS"},
		{secure, "127.0.0.1", "", "[TLSv1.3]"},
		{secure, "127.0.0.1", "&useSSL=false", "[]"},
		{secure, "127.0.0.1", "&sslMode=REQUIRED&tlsVersions=TLSv1.2", "[TLSv1.2]"},
		{secure, "127.0.0.1", "&sslMode=VERIFY_CA" + trust, "[TLSv1.3]"},
		{secure, "127.0.0.1", "&sslMode=VERIFY_CA", "failed to verify certificate"},
		{secure, "127.0.0.1", "&sslMode=VERIFY_IDENTITY" + trust, "failed to verify certificate"},
		{secure, "localhost", "&sslMode=VERIFY_IDENTITY&serverSslCert=" + root, "[TLSv1.3]"},
		{secure, "localhost", "&user=hub", "Access denied"},
		{secure, "localhost", key + certs.Password, "[TLSv1.3]"},
		{secure, "localhost", key + "bad-secret", "correct the key store"},
	} {
		got := tlsVersion(t, fmt.Sprintf("jdbc:mysql://%s:%d/mq?user=%s&password=%s%s", tt.host,
			tt.server.Port, mariadb.User, mariadb.Password, tt.parameters), jvm)
		if !strings.Contains(got, tt.want) || strings.Contains(got, "-secret") {
			t.Errorf("%s%s: %s, want %s", tt.host, tt.parameters, got, tt.want)
		}
	}
	jvm["javax.net.ssl.trustStore"] = root
	if got := tlsVersion(t, fmt.Sprintf("jdbc:mysql://%s:%s@%s/mq?sslMode=VERIFY_CA", mariadb.User,
		mariadb.Password, secure.Address()), jvm); got != "[TLSv1.3]" {
		t.Errorf("with Java's trust store: %s", got)
	}
}

func TestAServerWithoutECDHEIsUsedAndOneWithoutTLS12EndsTheStart(t *testing.T) {
	need.Slow(t)
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must.OK(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must.OK(t, err)
	inPEM := func(kind string, der []byte) string {
		return private(t, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	start := func(settings ...string) *mariadb.Server {
		return mariadb.Start(t, append(settings, "ssl-cert="+inPEM("CERTIFICATE", der),
			"ssl-key="+inPEM("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key)))...)
	}
	noECDHE := start("tls-version=TLSv1.2", "ssl-cipher=AES128-GCM-SHA256")
	old := start("tls-version=TLSv1.1")
	for _, c := range []struct {
		server     *mariadb.Server
		parameters string
		connects   bool
	}{
		{noECDHE, "", true},
		{noECDHE, "?tlsCiphersuites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", false},
		{old, "", false},
		{old, "?sslMode=DISABLED", true},
	} {
		servers, err := serversOf(t, fmt.Sprintf("jdbc:mysql://%s:%s@%s/mq%s", mariadb.User,
			mariadb.Password, c.server.Address(), c.parameters), nil)
		must.OK(t, err)
		conn, err := (&store.Database{Servers: servers}).Connect(t.Context(),
			&sqlstore.Options{Lease: 4 * wait.Timeout, NoCommonTLS: tlsconfig.NothingInCommon})
		if err == nil {
			conn.Discard()
		}
		refusal, _ := errors.AsType[sqlstore.SettingsError](err)
		namesFix := strings.Contains(string(refusal), "sslMode=DISABLED")
		if (err == nil) != c.connects || namesFix == c.connects {
			t.Errorf("%s%s: %v", c.server.Address(), c.parameters, err)
		}
	}
}
