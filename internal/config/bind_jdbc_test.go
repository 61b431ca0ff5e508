package config

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"time"

	"hopwire/internal/config/datasource"
	"hopwire/internal/config/spring"
)

// jdbcFiles are the files beside the one that parseJDBC reads.
var jdbcFiles = map[string]string{
	"db.properties":     "db.host=db\ndb.password=ENC(" + encryptedPassword + ")\n",
	"hikari.properties": "jdbcUrl=jdbc:postgresql://db/mq\nusername=u\ndataSource.password=s3cret\n",
}

// encryptedPassword is "manager", encrypted with "activemq".
const encryptedPassword = "mYRkg+4Q4hua1kvpCCI2hg=="

// parseJDBC reads a file with an adapter and the beans beside its broker.
func parseJDBC(adapter, beans string) (*Config, error) {
	text := `<beans xmlns="` + spring.BeansNS + `" xmlns:p="http://www.springframework.org/schema/p">
		<property-placeholder location="db.properties"/>` + beans +
		`<broker brokerName="a"><persistenceAdapter>` + adapter + `</persistenceAdapter></broker></beans>`
	return Parse("f.xml", []byte(text), Options{
		Defines: map[string]string{"user.name": "me", "user.home": "/home/me"},
		LookupEnv: func(name string) (string, bool) {
			return "activemq", name == "ACTIVEMQ_ENCRYPTION_PASSWORD"
		},
		ReadFile: func(path string) ([]byte, error) {
			for name, text := range jdbcFiles {
				if strings.HasSuffix(path, name) {
					return []byte(text), nil
				}
			}
			return nil, fs.ErrNotExist
		}})
}

const (
	byReference = `<jdbcPersistenceAdapter dataSource="#ds"/>`
	pgSimple    = "org.postgresql.ds.PGSimpleDataSource"
	dbcp        = "org.apache.commons.dbcp2.BasicDataSource"
	hikari      = "com.zaxxer.hikari.HikariDataSource"
	plainLogin  = `p:url="jdbc:postgresql://db/mq" p:username="u" p:password="s3cret"`
)

func sourceBean(class, attributes string, inside ...string) string {
	return fmt.Sprintf(`<bean id="ds" class="%s" %s>%s</bean>`, class, attributes,
		strings.Join(inside, ""))
}

func withURL(url string) string {
	return sourceBean(dbcp, `p:url="`+strings.ReplaceAll(url, "&", "&amp;")+`"`)
}

func databaseOf(t *testing.T, adapter, beans string) (*Config, *Database) {
	t.Helper()
	c, err := parseJDBC(adapter, beans)
	if err != nil {
		t.Fatalf("%s%s: %v", adapter, beans, err)
	}
	return c, c.Broker().Persistence.Database
}

func TestEachUsualDataSourceClassGivesTheSameDatabase(t *testing.T) {
	const props = `<props><prop key="serverName">${db.host}</prop><prop key="databaseName">mq</prop>
		<prop key="user">u</prop><prop key="password">s3cret</prop></props>`
	const parts = `p:serverName="db" p:portNumber="0" p:databaseName="mq" p:user="u"
		p:password="s3cret"`
	for _, beans := range []string{
		sourceBean("org.postgresql.ds.PGPoolingDataSource", parts+` p:maxConnections="10"`),
		sourceBean("org.postgresql.ds.PGConnectionPoolDataSource", parts),
		sourceBean(pgSimple, `p:URL="jdbc:postgresql://db/mq?user=other" p:user="u" p:password="s3cret"`),
		sourceBean(pgSimple, `p:databaseName="mq" p:user="u" p:password="s3cret"`,
			`<property name="serverNames"><list><value>db</value></list></property>`),
		sourceBean(dbcp, plainLogin+` p:driverClassName="org.postgresql.Driver"`),
		sourceBean("org.apache.commons.dbcp.BasicDataSource", `p:username="other"
			p:url="jdbc:postgresql://${db.host}/mq?user=u" p:connectionProperties="a=b;password=s3cret"`),
		sourceBean("org.apache.tomcat.jdbc.pool.DataSource", "", `<property name="poolProperties"><bean
			class="org.apache.tomcat.jdbc.pool.PoolProperties" `+plainLogin+`/></property>`),
		sourceBean("com.mchange.v2.c3p0.ComboPooledDataSource", `p:jdbcUrl="jdbc:postgresql://db/mq"
			p:driverClass="org.postgresql.Driver" p:user="u" p:password="s3cret"`),
		sourceBean(hikari, `p:dataSourceClassName="`+pgSimple+`"`,
			`<property name="dataSourceProperties">`+props+`</property>`),
		sourceBean(hikari, "", `<constructor-arg ref="c"/>`) + `<bean id="c"
			class="com.zaxxer.hikari.HikariConfig" p:jdbcUrl="jdbc:postgresql://db:5432/mq" p:username="u"
			p:password="s3cret"/>`,
		sourceBean(hikari, "", `<constructor-arg><bean class="com.zaxxer.hikari.HikariConfig">
			<constructor-arg value="hikari.properties"/></bean></constructor-arg>`),
		sourceBean(hikari, `p:dataSource-ref="pg"`) + `<bean id="pg" class="` + pgSimple + `" ` + parts +
			`/>`,
		sourceBean("org.springframework.jdbc.datasource.DriverManagerDataSource", "",
			`<constructor-arg value="jdbc:postgresql://db/mq"/><constructor-arg value="u"/>
			<constructor-arg value="s3cret"/>`),
		`<bean id="base" abstract="true" class="` + dbcp + `" ` + plainLogin +
			`/><bean id="ds" parent="base"/>`,
	} {
		c, d := databaseOf(t, byReference, beans)
		got := fmt.Sprint(d, " ", d.User, " ", d.Password)
		if got != "postgresql://db:5432/mq u s3cret" || len(c.Notices) > 0 ||
			c.Broker().Persistence.Adapter() != JDBC {
			t.Errorf("%s gives %s, with %v", beans, got, c.Notices)
		}
	}
}

func TestADataSourceMayBeNestedAndItsPasswordEncrypted(t *testing.T) {
	for _, password := range []string{"${db.password}", "ENC(" + encryptedPassword + ")"} {
		_, d := databaseOf(t, `<jdbcPersistenceAdapter><dataSource>`+sourceBean(pgSimple,
			`p:password="`+password+`"`)+`</dataSource></jdbcPersistenceAdapter>`, "")
		if d.Password != "manager" || d.String() != "postgresql://localhost:5432/me" {
			t.Errorf("%s gives %s with the password %q", password, d, d.Password)
		}
	}
}

func TestAURLIsReadAsPgjdbcReadsIt(t *testing.T) {
	for url, want := range map[string]string{
		"":                                    "localhost:5432/me prefer",
		"/":                                   "localhost:5432/me prefer",
		"mq":                                  "localhost:5432/mq prefer",
		"//db/?user=u":                        "db:5432/u prefer",
		"//a:1,[::1],[fe80::2]:3/m%2Fq+x":     "a:1,[::1]:5432,[fe80::2]:3/m/q x prefer",
		"//db/mq?PGPORT=7&tcpKeepAlive=true":  "db:7/mq prefer",
		"//db/mq?ssl=false":                   "db:5432/mq prefer",
		"//db/mq?ssl":                         "db:5432/mq verify-full /home/me/.postgresql/root.crt",
		"//db/mq?ssl=true&sslrootcert=system": "db:5432/mq verify-full",
		"//db/mq?ssl=true&sslmode=require":    "db:5432/mq require",

		"//db/mq?sslmode=Verify-CA&sslrootcert=ca.pem": "db:5432/mq verify-ca ca.pem",
		"//db/mq?sslkey=me.p12&sslcert=ignored":        "db:5432/mq prefer  me.p12",
		"//db/mq?sslkey=me.pk8&sslcert=me.crt":         "db:5432/mq prefer  me.crt me.pk8",

		"//db/mq?ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory": "db:5432/mq require",
	} {
		_, d := databaseOf(t, byReference, withURL("jdbc:postgresql:"+url))
		f := d.TLS.Files
		got := fmt.Sprintln(d, d.TLS.Mode, f.TrustStore, f.KeyStore, f.KeyFile)
		if got = strings.TrimSpace(strings.TrimPrefix(got, "postgresql://")); got != want {
			t.Errorf("%s gives %q, want %q", url, got, want)
		}
	}
	_, d := databaseOf(t, byReference, withURL("jdbc:postgresql:mq?password=a%26b=c&currentSchema=s"+
		"&connectTimeout=3&ApplicationName=hub&options=-c%20a=b"))
	if d.Password != "a&b=c" || d.Schema != "s" || d.ConnectTimeout != 3*time.Second ||
		d.Application != "hub" || d.Options != "-c a=b" {
		t.Errorf("the parameters give %#v", d.Source)
	}
}

func TestAnUnusableDataSourceGetsOneLineWithoutItsPassword(t *testing.T) {
	const url = "jdbc:postgresql://db/mq"
	for beans, want := range map[string]string{
		withURL("jdbc:db2://db/mq?password=s3cret"):         "is for db2",
		withURL("jdbc:oracle:thin:u/s3cret@db"):             "is for oracle",
		withURL("postgres://u:s3cret@db/mq"):                "does not begin with jdbc:postgresql:",
		withURL("jdbc:postgresql://u:s3cret@db/mq"):         "has an @",
		withURL("jdbc:postgresql://u:s3cret?x@db/mq"):       "the port of host 1",
		withURL("jdbc:postgresql://a,b c/mq"):               "host 2",
		withURL(url + ";password=s3cret"):                   "password= inside its dbname",
		withURL(url + "?user=u?password=s3cret"):            "password= inside its user",
		withURL(url + "?password=s3cret%"):                  "write a % as %25",
		withURL(url + "%0Ax"):                               "line break",
		withURL(url + "?sslmode=s3cret"):                    "use one of prefer, disable",
		withURL(url + "?connectTimeout=10s"):                "whole number of seconds",
		withURL(url + "?socketFactory=com.example.Factory"): "socketFactory",
		withURL(url + "?sslfactory=com.example.Factory"):    "sslfactory",

		sourceBean("org.apache.derby.jdbc.EmbeddedDataSource", ""):              "is for derby",
		sourceBean(dbcp, `p:driverClassName="org.postgresql.Driver"`):           "has no URL",
		sourceBean(hikari, `p:dataSource-ref="ds"`):                             "refers to itself",
		sourceBean(hikari, `p:dataSource-ref="other"`):                          "not defined",
		sourceBean(pgSimple, `p:password="ENC(s3cret)"`):                        "cannot be decrypted",
		sourceBean(pgSimple, `p:serverName="${nowhere}"`):                       "${nowhere} is not",
		sourceBean("org.springframework.jndi.JndiObjectFactoryBean", ""):        "JNDI",
		sourceBean(pgSimple, `p:serverNames="a,b,c" p:portNumbers="1,2"`):       "one port for each host",
		sourceBean(pgSimple, `p:password-ref="x"`) + `<bean id="x" class="V"/>`: "is a Java object",
	} {
		_, err := parseJDBC(byReference, beans)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "s3cret") ||
			strings.Contains(text, "\n") {
			t.Errorf("%s: %v, want %q", beans, err, want)
		}
	}
}

func TestADatabaseIsPrintedWithoutItsPasswords(t *testing.T) {
	_, d := databaseOf(t, byReference,
		withURL("jdbc:postgresql:mq?password=s3cret&sslkey=k.p12&sslpassword=s3cret"))
	encoded, err := json.Marshal(d)
	if text := fmt.Sprintf("%v %+v %s", d, *d, encoded); err != nil ||
		strings.Contains(text, "s3cret") {
		t.Errorf("%s: %v", text, err)
	}
}

func TestTheLeaseIsAlwaysRenewedBeforeItRunsOut(t *testing.T) {
	const lease = `<locker><lease-database-locker lockAcquireSleepInterval="6000" leaseHolderId="h"/>
		</locker>`
	for _, tt := range []struct{ attributes, inside, want string }{
		{"", "", "10s 2s a true 0"},
		{`lockKeepAlivePeriod="5000"`, lease, "6s 5s h true 0"},
		{"", lease, "6s 1.2s h true 1"},
		{`lockKeepAlivePeriod="0"`, lease, "6s 1.2s h true 1"},
		{`lockKeepAlivePeriod="6000"`, lease, "6s 1.2s h true 1"},
		{`useDatabaseLock="false"`, "", "10s 2s a false 1"},
		{`useLock="false"`, lease, "6s 1.2s h false 1"},
		{`lockAcquireSleepInterval="60000"`, "", "1m0s 30s a true 0"},
		{"", `<locker><database-locker lockAcquireSleepInterval="500"/></locker>
			<adapter><postgresql-jdbc-adapter/></adapter>`, "10s 2s a true 0"},
	} {
		c, d := databaseOf(t, `<jdbcPersistenceAdapter dataSource="#ds" `+tt.attributes+`>`+tt.inside+
			`</jdbcPersistenceAdapter>`, sourceBean(pgSimple, ""))
		got := fmt.Sprintln(d.Lease, c.Broker().Persistence.LockKeepAlive, d.LeaseHolderID, d.UseLock,
			len(c.Notices))
		if got != tt.want+"\n" {
			t.Errorf("%s %s gives %s, want %s", tt.attributes, tt.inside, got, tt.want)
		}
	}
}

func TestBrokersWithOtherTablesInActiveMQHaveOtherTablesInHopwire(t *testing.T) {
	for statements, want := range map[string]string{
		`stringIdDataType="VARCHAR(128)"`: "  activemq_msgs",
		`tablePrefix="Hub_"`:              " hub_ hub_activemq_msgs",
		`tablePrefix="MQ.hub_"`:           "mq hub_ hub_activemq_msgs",
		`messageTableName="B_MSGS"`:       " b_msgs_ b_msgs",
		`tablePrefix="a;drop "`:           "",
	} {
		c, err := parseJDBC(`<jdbcPersistenceAdapter dataSource="#ds"><statements><statements `+
			statements+`/></statements></jdbcPersistenceAdapter>`, sourceBean(pgSimple, ""))
		got := ""
		if err == nil {
			d := c.Broker().Persistence.Database
			got = d.Schema + " " + d.TablePrefix + " " + d.ActiveMQTable
		}
		if got != want {
			t.Errorf("%s gives %q (%v), want %q", statements, got, err, want)
		}
	}
}

// The first release started on such a file, without looking into the locker.
func TestADatabaseLockerOfKahaDBIsOnlyANotice(t *testing.T) {
	c, d := databaseOf(t, `<kahaDB><locker><lease-database-locker lockAcquireSleepInterval="${x}"
		dataSource="#ds" more="1"/></locker></kahaDB>`, withURL("jdbc:mysql://db/mq"))
	if d != nil || !strings.Contains(fmt.Sprint(c.Notices), "the store is locked with a file") {
		t.Errorf("database %v, notices %v", d, c.Notices)
	}
}

func FuzzAURLNeverShowsItsPassword(f *testing.F) {
	f.Add("//a:1,[::1]/mq?user=u&")
	f.Fuzz(func(t *testing.T, start string) {
		s := datasource.Settings{}
		var source datasource.Source
		err := s.SetURL("jdbc:postgresql:" + start + "password=s3cret")
		if err == nil {
			source, err = s.Source(datasource.Account{})
		}
		shown := fmt.Sprint(err)
		if err == nil {
			shown = source.String() + source.User
		}
		if strings.Contains(shown, "password=s3cret") {
			t.Error(shown)
		}
	})
}

func TestABrokerThatMayNotCreateItsTablesIsARisk(t *testing.T) {
	for value, want := range map[string]bool{"true": false, "false": true} {
		c, _ := databaseOf(t, `<jdbcPersistenceAdapter dataSource="#ds" createTablesOnStartup="`+
			value+`"/>`, sourceBean(pgSimple, ""))
		warned := len(c.Notices) == 1 && c.Notices[0].Impact == Risk &&
			strings.Contains(c.Notices[0].String(), "Hopwire has tables of its own")
		if warned != want {
			t.Errorf("%s: the notices are %v", value, c.Notices)
		}
	}
}
