package jdbc

import (
	"database/sql"
	"fmt"
	"html"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"hopwire/internal/config"
	"hopwire/test/certs"
	"hopwire/test/mariadb"
	"hopwire/test/need"
)

// tlsVersion connects to a JDBC URL, and returns the session's version of TLS, or else the error.
func tlsVersion(t *testing.T, url string, defines map[string]string) string {
	t.Helper()
	c, err := config.Parse("f.xml", []byte(`<broker><persistenceAdapter><jdbcPersistenceAdapter>
		<dataSource><bean class="com.mysql.cj.jdbc.MysqlDataSource"><property name="url" value="`+
		html.EscapeString(url)+`"/></bean></dataSource></jdbcPersistenceAdapter></persistenceAdapter>
		</broker>`), config.Options{Defines: defines})
	if err != nil {
		t.Fatal(err)
	}
	servers, err := MySQLServers(c.Broker().Persistence.Database)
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
