package config

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/config/spring"
	"hopwire/internal/config/uri"
	"hopwire/internal/domain/policy"
	"hopwire/internal/netio/transport"
	"hopwire/test/kit/need"
)

// parse reads the inside of a broker element.
func parse(t *testing.T, attributes, inside string, opts Options) (*Config, error) {
	t.Helper()
	text := `<beans xmlns="` + spring.BeansNS + `"><broker ` + attributes + `>` + inside +
		`</broker></beans>`
	return Parse("f.xml", []byte(text), opts)
}

func TestExamplesOfActiveMQLoad(t *testing.T) {
	files, _ := filepath.Glob("/usr/share/doc/activemq/examples/conf/activemq-*.xml")
	files = append(files, "/etc/activemq/instances-available/main/activemq.xml")
	_, err := os.Stat(files[0])
	need.Feature(t, err == nil, "the configuration files of the Debian package activemq")
	opts := Options{LookupEnv: func(name string) (string, bool) {
		return "activemq", name == "ACTIVEMQ_ENCRYPTION_PASSWORD"
	}}
	for _, file := range files {
		_, err := Load(file, opts)
		if strings.HasSuffix(file, "-jdbc.xml") {
			if err == nil || !strings.Contains(err.Error(), "use a PostgreSQL, MySQL or MariaDB") {
				t.Errorf("%s: %v", file, err)
			}
		} else if err != nil {
			t.Errorf("%v", err)
		}
	}
}

func TestSecurityIsOnlyIgnoredOnRequest(t *testing.T) {
	c, err := parse(t, "", `<plugins>`+
		`<authorizationPlugin><map><simpleAuthorizationMap/></map></authorizationPlugin>`+
		`<bean class="com.example.Acme"/></plugins>`,
		Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		security, plugins bool
		want              int
	}{{false, false, 2}, {true, false, 1}, {false, true, 1}, {true, true, 0}} {
		if got := c.Refusals(tt.security, tt.plugins); len(got) != tt.want {
			t.Errorf("ignoring security %v, plugins %v: refused for %v", tt.security, tt.plugins, got)
		}
	}
}

func TestPolicyDefaultsAreThoseOfTheRegistry(t *testing.T) {
	c, err := parse(t, "", `<destinationPolicy><policyMap><policyEntries><policyEntry queue="a"/>`+
		`</policyEntries></policyMap></destinationPolicy>`, Options{})
	if err != nil {
		t.Fatal(err)
	}
	got := *c.Broker().Policy.Entries[0]
	want := *policy.NewEntry()
	want.Destination, want.Source = got.Destination, got.Source
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestCompatibilityLevelChangesDefaults(t *testing.T) {
	const inside = `<networkConnectors><networkConnector uri="static:(tcp://b:1)"/>` +
		`</networkConnectors>`
	for level, want := range map[int]bool{0: false, 5: false, 6: true} {
		c, err := parse(t, "", inside, Options{Compat: level})
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Broker().Networks[0].DecreaseConsumerPriority; got != want {
			t.Errorf("level %d: decreaseNetworkConsumerPriority is %v", level, got)
		}
		if c.CompatGiven != (level != 0) {
			t.Errorf("level %d: given is %v", level, c.CompatGiven)
		}
	}
	want := []string{"decreaseNetworkConsumerPriority on <networkConnector>: true"}
	if got := CompatDefaults(6); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestTheBrokerCalledBrokerRunsAndOthersAreReported(t *testing.T) {
	c, err := Parse("f.xml", []byte(`<beans><broker brokerName="a"/>`+
		`<broker id="broker" brokerName="b"/></beans>`), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Broker().Name; got != "b" {
		t.Errorf("broker %s runs", got)
	}
	if n := c.Notices; len(n) != 1 || n[0].Pos.Col != 8 ||
		n[0].Text != "broker a is not started" {
		t.Errorf("the notices are %v", n)
	}
	if _, err := Parse("f.xml", []byte(`<broker/>`), Options{}); err != nil {
		t.Errorf("a broker without beans: %v", err)
	}
}

func TestSettingsHaveOneMeaningInAllSpellings(t *testing.T) {
	for _, text := range []string{
		`<broker brokerName="x"/>`,
		`<broker><brokerName>x</brokerName></broker>`,
		`<broker><brokerName> x </brokerName></broker>`,
		`<broker><property name="brokerName" value="x"/></broker>`,
		`<broker><property name="brokerName"><value>x</value></property></broker>`,
		`<a:broker xmlns:a="http://activemq.apache.org/schema/core" brokerName="&#120;"/>`,
		"\ufeff<broker brokerName='x'/>",
		`<?xml version="1.0" encoding="ISO-8859-1"?><broker brokerName="x">` +
			"<!-- \xfc --></broker>",
		`<?xml version="1.0" encoding="GBK"?><broker brokerName="x">` + "<!-- \xd6\xd0 --></broker>",
		`<broker brokerName="x"><property name="brokerName" value="y"/></broker>`,
		`<beans><bean class="org.apache.activemq.broker.BrokerService"><property name="brokerName" ` +
			`value="x"/></bean></beans>`,
		`<beans><bean id="n" class="java.lang.String"><constructor-arg value="x"/></bean><alias ` +
			`name="n" alias="m"/><broker brokerName="#m"/></beans>`,
		`<beans><beans profile="other"><broker brokerName="y"/></beans><beans profile="!other"><broker ` +
			`brokerName="x"/></beans></beans>`,
		`<blueprint><broker brokerName="##{'X'.toLowerCase()}" depends-on="a"/></blueprint>`,
	} {
		c, err := Parse("f.xml", []byte(text), Options{})
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if got := c.Broker().Name; got != "x" {
			t.Errorf("%s: name %q", text, got)
		}
	}
}

func TestXMLMistakesAreOneLineWithPlace(t *testing.T) {
	deep := strings.Repeat("<a>", 65)
	for text, want := range map[string]string{
		"": "f.xml:1:1: the file has no XML element; check that this is the " +
			"right file",
		"hello": "f.xml:1:1: text outside of any element; check that this is an " +
			"XML file",
		"<broker>": "f.xml:1:9: <broker> from line 1 is still open at the end of the " +
			"file; close it with </broker>",
		"<broker>\n <b></broker>": "f.xml:2:5: <b> from line 2 is still open at </broker>; close it " +
			"with </b>",
		"<broker/><broker/>": "f.xml:1:10: the file has a second root element; put everything " +
			"into one <beans>",
		"</broker>":             "f.xml:1:1: </broker> has no opening tag; remove it",
		"<broker a='1' a='2'/>": "f.xml:1:15: attribute a appears twice on <broker>; remove one",
		"<broker brokerName='a&b'/>": "f.xml:1:24: invalid XML: an & does not begin a character " +
			"entity; write & as &amp;, also in a URI or a password",
		"<beens/>": "f.xml:1:1: the root element <beens> is neither <beans> nor " +
			"<broker>; did you mean beans?",
		"<beans/>": "f.xml:1:1: the file has no <broker>; add one to <beans>, or " +
			"name the file that has it",
		"<!DOCTYPE a [<!ENTITY b 'c'>]><broker/>": "f.xml:1:1: a DOCTYPE with declarations is not " +
			"supported; remove it, and use placeholders in place of entities",
		deep: "f.xml:1:193: elements are nested more than 64 deep; simplify the file",
		"<?xml version='1.0' encoding='UTF-16'?><broker/>": "f.xml:1:1: the file declares " +
			"UTF-16 but is not encoded so; declare UTF-8",
		"<?xml version='1.0' encoding='what'?><broker brokerId='é'/>": "f.xml:1:59: invalid XML: the " +
			"text before this position is not in the file's encoding; save the file as UTF-8, and " +
			"declare no other encoding",
		"<broker brokerId='é' x='1'/>": "f.xml:1:22: unknown attribute x " +
			"on <broker>; " + seeReference,
	} {
		_, err := Parse("f.xml", []byte(text), Options{})
		if err == nil || err.Error() != want {
			t.Errorf("%.40q\n\tgot  %v\n\twant %s", text, err, want)
		}
	}
	_, err := Parse("f.xml", make([]byte, spring.MaxFileBytes+1), Options{})
	if err == nil || err.Error() != "f.xml:1:1: the file is larger than 4194304 bytes; check that "+
		"this is the right file" {
		t.Errorf("a large file: %v", err)
	}
}

func TestPlaceholders(t *testing.T) {
	const bean = `<bean class="org.springframework.beans.factory.config.` +
		`PropertyPlaceholderConfigurer"><property name="locations"><list>` +
		`<value>p1.properties</value><value>p2.properties</value></list></property>%s</bean>`
	opts := Options{
		Defines:   map[string]string{"defined": "D", "both": "D"},
		LookupEnv: func(name string) (string, bool) { return "E", name == "env" },
		ReadFile: func(path string) ([]byte, error) {
			return []byte(map[string]string{
				"p1.properties": "both=F\nfile=1\nnested=<${defined}>\nloop=${loop}\nx.D=y",
				"p2.properties": "file=2\nbig=${b1}${b1}${b1}\nb1=" + strings.Repeat("b", 30000),
			}[path]), nil
		},
	}
	for _, tt := range []struct{ text, extra, want string }{
		{"${defined}-${env}-${file}", "", "D-E-2"},
		{"${both}", "", "F"},
		{"${both}", `<property name="systemPropertiesModeName" value="SYSTEM_PROPERTIES_MODE_OVERRIDE"/>`,
			"D"},
		{"${nested}", "", "<D>"},
		{"${x.${defined}}", "", "y"},
		{"${none:def:ault}", "", "def:ault"},
		{"${none:${file}}", "", "2"},
		{"${none:}", "", ""},
		{"$ {a} }", "", "$ {a} }"},
		{"${none}", `<property name="ignoreUnresolvablePlaceholders" value="true"/>`, "${none}"},
		{"${file:${none}}", "", "2"},
		{"${open", "", "${open"},
		{"${none:#{1+1}}", "", "2"},
		{"${none}", "", "f.xml:1:%d: placeholder ${none} is not defined; pass -D none=VALUE, or set it " +
			"in the environment or in p1.properties or p2.properties"},
		{"${loop}", "", "f.xml:1:%d: placeholders refer to each other in a circle, or more than 16 " +
			"deep; give one of them a plain value"},
		{"${big}", "",
			"f.xml:1:%d: the value is longer than 65536 bytes; shorten the properties that it uses"},
	} {
		head := "<beans>" + fmt.Sprintf(bean, tt.extra) + "<broker "
		text := strings.ReplaceAll(tt.text, "<", "&lt;")
		c, err := Parse("f.xml", []byte(head+`brokerId="`+text+`"/></beans>`), opts)
		got := fmt.Sprint(err)
		if err == nil {
			got = c.Broker().ID
		}
		want := tt.want
		if strings.Contains(want, "%d") {
			want = fmt.Sprintf(want, len(head)+1)
		}
		if got != want {
			t.Errorf("%s\n\tgot  %s\n\twant %s", tt.text, got, want)
		}
	}
}

func TestMissingPropertyFileIsNamed(t *testing.T) {
	const text = `<beans><bean class="PropertyPlaceholderConfigurer"><property name="location" ` +
		`value="file:/no/such.properties"/>%s</bean><broker/></beans>`
	opts := Options{ReadFile: func(string) ([]byte, error) { return nil, errors.New("gone") }}
	_, err := Parse("f.xml", fmt.Appendf(nil, text, ""), opts)
	if err == nil || err.Error() != "f.xml:1:8: cannot read property file /no/such.properties: "+
		"gone; correct the file or its location" {
		t.Errorf("got %v", err)
	}
	_, err = Parse("f.xml", fmt.Appendf(nil, text,
		`<property name="ignoreResourceNotFound" value="true"/>`), opts)
	if err != nil {
		t.Errorf("ignored: %v", err)
	}
}

// Spring reads file: as a URL, whose path is decoded, and any other name as it is.
func TestAMissingPropertyFileInConfIsReportedOnceWithAFix(t *testing.T) {
	const text = `<beans><bean class="PropertyPlaceholderConfigurer"><property name="location" ` +
		`value="file:${activemq.conf}/no.properties"/></bean><broker/></beans>`
	dir := t.TempDir()
	_, err := Parse(filepath.Join(dir, "f.xml"), []byte(text), Options{
		LookupEnv: func(string) (string, bool) { return "", false }})
	want := ": cannot read property file " + dir + "/no.properties: no such file or directory; if " +
		"${activemq.conf} is not " + dir + ", set ACTIVEMQ_CONF or pass -D activemq.conf=DIR"
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestAPropertyFileThatIsNamedByAURIIsDecoded(t *testing.T) {
	for location, want := range map[string]string{
		"file:/a%20b+c.properties": "/a b+c.properties", "file:///100%25.properties": "/100%.properties",
		"/a%20b.properties": "/a%20b.properties",
		"file:/a%2.properties": "f.xml:1:8: cannot read property file file:/a%2.properties: % must be " +
			"followed by two hexadecimal digits; write %25 for a percent sign; correct the file or its " +
			"location",
	} {
		read := ""
		opts := Options{ReadFile: func(path string) ([]byte, error) { read = path; return nil, nil }}
		_, err := Parse("f.xml", []byte(`<beans><bean class="PropertyPlaceholderConfigurer">`+
			`<property name="location" value="`+location+`"/></bean><broker/></beans>`), opts)
		if err != nil {
			read = err.Error()
		}
		if read != want {
			t.Errorf("%s: %s, want %s", location, read, want)
		}
	}
}

func TestURIs(t *testing.T) {
	for text, want := range map[string]string{
		"tcp://h:1":                            "tcp://h:1",
		"tcp://h:1/p?a=b&c=%26+d":              "tcp://h:1/p a=b c=& d",
		"nio://[::1]:5?x":                      "nio://[::1]:5 x=",
		"tcp://[fe80::1]":                      "tcp://[fe80::1]",
		"tcp://h:0":                            "tcp://h:0",
		"tcp://h":                              "tcp://h",
		"static:(tcp://a:1?x=1,tcp://b:2)?y=2": "static:(tcp://a:1,tcp://b:2) y=2",
		"static://(tcp://a:1)":                 "static:(tcp://a:1)",
		"static:tcp://a:1,tcp://b:2":           "static:(tcp://a:1,tcp://b:2)",
		"static:(failover:(tcp://a:1, tcp://b)": `error: "static:(failover:(tcp://a:1, ` +
			`tcp://b)": a ( is not closed`,
		"masterslave:(tcp://a:1,tcp://b:1)": "masterslave:(tcp://a:1,tcp://b:1)",
		"multicast://default?group=x":       "multicast://default group=x",
		"localhost:61616": `error: "localhost:61616": the scheme is missing; use ` +
			`tcp://host:port`,
		"static:(tcp://a:1,10.0.0.1:2)": `error: "10.0.0.1:2": the scheme is missing; use ` +
			`tcp://host:port`,
		"tcp:h:1":            `error: "tcp:h:1": // is missing after tcp:; use tcp://host:port`,
		"tcp://h h:1":        `error: "tcp://h h:1": "h h" is not a host name; use tcp://host:port`,
		"tcp://u:secret@h:1": "tcp://h:1",
		"h":                  `error: "h": the scheme is missing; use tcp://host:port`,
		"tcp://h:port": `error: "tcp://h:...": the text after the host's colon is not a port ` +
			`from 0 to 65535; use tcp://host:port`,
		"tcp://h:1?a=%zz": `error: "tcp://h:1": option 1: % must be followed by two hexadecimal ` +
			`digits; write %25 for a percent sign`,
		"static:()":   `error: "static:()": the list has no address`,
		"static:":     `error: "static:": the list has no address`,
		"failover://": `error: "failover://": the list has no address`,
		strings.Repeat("static:(", 7) + "tcp://a:1" + strings.Repeat(")", 7): "error: URIs are nested " +
			"more than 5 deep",
	} {
		u, err := uri.Parse(text)
		got := fmt.Sprintf("error: %v", err)
		if err == nil {
			got = u.String() + dumpOptions(u.Options)
		}
		if got != want {
			t.Errorf("%s\n\tgot  %s\n\twant %s", text, got, want)
		}
	}
}

// The transport receives URI options as the file wrote them.
func TestOptionsReachTheTransportAsTheyWereWritten(t *testing.T) {
	for _, value := range []string{
		"plain", "a b", "a+b", "a%2Bb", "50%", "x&y=z;w", "(a,b)", "ü", "?",
	} {
		for _, text := range []string{
			"tcp://127.0.0.1:0?k=" + url.QueryEscape(value),
			"tcp://127.0.0.1:0?first=1&k=" + url.QueryEscape(value),
		} {
			u, err := uri.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			again, err := uri.Parse(u.Text())
			if err != nil || again.Text() != u.Text() ||
				again.Options[len(again.Options)-1].Value != value {
				t.Errorf("%q: %s becomes %s, %v", value, u.Text(), again.Text(), err)
			}
			there, err := transport.ParseURI(u.Text())
			if err != nil || there.Options["k"] != value || there.Address() != "127.0.0.1:0" {
				t.Errorf("%q: the transport reads %q at %s, %v", value, there.Options["k"],
					there.Address(), err)
			}
		}
	}
}

func TestErrorsShowAUriWithoutItsOptions(t *testing.T) {
	for _, text := range []string{"h?password=secret", "static:(tcp://a:1?password=secret",
		"static:(?password=secret)", "tcp://h:x?password=secret", "tcp://h:1?password=%zsecret"} {
		if _, err := uri.Parse(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.xml")
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(data))
	}
	opts := testOptions()
	opts.ReadFile = func(string) ([]byte, error) { return []byte("activemq.password=${x:y}"), nil }
	f.Fuzz(func(t *testing.T, text string) {
		c, err := Parse("f.xml", []byte(text), opts)
		if err != nil {
			var problems Problems
			if !errors.As(err, &problems) {
				t.Fatalf("not Problems: %v", err)
			}
			for _, p := range problems {
				if strings.ContainsAny(p.Error(), "\n\r") || p.Fix == "" || p.Pos.Line < 1 || p.Pos.Col < 1 {
					t.Errorf("not one line with a place: %q", p.Error())
				}
			}
			return
		}
		for _, n := range c.Notices {
			if strings.ContainsAny(n.String(), "\n\r") {
				t.Errorf("not one line: %q", n)
			}
			if n.Impact != Harmless && (n.Consequence == "" || n.Fix == "") {
				t.Errorf("no consequence or no fix: %q", n)
			}
		}
		_ = c.Broker()
	})
}

func TestABrokerNameMustBeAValidDirectoryName(t *testing.T) {
	for name, want := range map[string]string{
		"":                        "brokerName on <broker> is empty",
		".":                       `"." cannot be the name of a directory`,
		"..":                      `".." cannot be the name of a directory`,
		strings.Repeat("ä", 128):  "has 256 bytes, and the name of a directory may have 255",
		strings.Repeat("n", 5000): "has 5000 bytes",
	} {
		_, err := parse(t, `brokerName="`+name+`"`, "", Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20s: %v, want %s", name, err, want)
		}
	}
}

// Characters that ActiveMQ replaces in a name are replaced and reported.
func TestABrokersNameIsReplacedAsByActiveMQ(t *testing.T) {
	for name, want := range map[string]string{
		"a":           "a",
		"A..b_c-D:9":  "A..b_c-D:9",
		"my shop":     "my_shop",
		"../../etc/x": ".._.._etc_x",
		"a&#10;b":     "a_b",
		"a&#x9b;31m":  "a_31m",
		"küche\\1":    "k_che_1",

		strings.Repeat("n", 255): strings.Repeat("n", 255),
	} {
		c, err := parse(t, `brokerName="`+name+`"`, "", Options{})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		reported := slices.ContainsFunc(c.Notices, func(n Notice) bool {
			return n.Kind == Warning && strings.Contains(n.Text, "not allowed")
		})
		if got := c.Broker(); got.Name != want || reported != (name != want) ||
			filepath.Base(filepath.Dir(got.Persistence.Directory)) != want {
			t.Errorf("%s is %s at %s, told %t", name, got.Name, got.Persistence.Directory, reported)
		}
	}
}

func TestTheLastAuthenticationPluginCountsAsInActiveMQ(t *testing.T) {
	c, err := parse(t, "", `<plugins><simpleAuthenticationPlugin/>`+
		`<jaasDualAuthenticationPlugin sslConfiguration="s"/></plugins>`,
		Options{Defines: map[string]string{loginConfigProperty: "=file:/etc/a%20b.conf"}})
	if err != nil {
		t.Fatal(err)
	}
	b := c.Broker()
	if j := b.JAAS; b.Auth != nil || j.File != "/etc/a b.conf" || j.CertificateRealm != "s" {
		t.Errorf("%+v and %+v", b.Auth, j)
	}
	if len(c.Unused) > 0 || len(c.Notices) != 1 ||
		!strings.Contains(c.Notices[0].Consequence, "the last") {
		t.Errorf("unused: %v; notices: %v", c.Unused, c.Notices)
	}
}
