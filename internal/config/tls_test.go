package config

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/netio/tlsconfig/keystore"
)

func TestTheFilesForTLSAreFoundInEveryForm(t *testing.T) {
	const spring = ` xmlns="http://www.springframework.org/schema/beans"`
	const class = `class="org.apache.activemq.spring.SpringSslContext"`
	const settings = `<property name="keyStore" value="/k"/>` +
		`<property name="keyStorePassword" value="p w"/>`
	const ns = ` xmlns="http://activemq.apache.org/schema/core"`
	const properties = `-Xmx1g -Djavax.net.ssl.keyStore=/k -Djavax.net.ssl.keyStorePassword="p w"`
	usual := keystore.Files{KeyStore: "/k", KeyStorePassword: "p w"}
	for name, c := range map[string]struct {
		beside, attribute, inside string
		defines, env              map[string]string
		want                      keystore.Files
	}{
		"element": {inside: `<sslContext><sslContext keyStore="file:${activemq.conf}/k" keyFile="/key"
			keyStoreKeyPassword="q" trustStore="classpath:t" crlPath="c" keyStoreType="PKCS12"/>
			</sslContext>`, want: keystore.Files{KeyStore: "/conf/k", KeyFile: "/key", KeyPassword: "q",
			TrustStore: "/conf/t", CRL: "/conf/c"}},
		"bean": {inside: `<sslContext><bean ` + class + spring + `>` + settings + `</bean></sslContext>`,
			want: usual},
		"reference": {beside: `<bean id="s" ` + class + `>` + settings + `</bean>`,
			attribute: `sslContext="#s"`, want: usual},
		"element beside": {beside: `<sslContext` + ns + ` id="s" keyStore="/k" keyStorePassword="p w"/>`,
			inside: `<property name="sslContext" ref="s"` + spring + `/>`, want: usual},
		"definitions": {defines: map[string]string{"javax.net.ssl.keyStore": "/k",
			"javax.net.ssl.keyStorePassword": "p w", "javax.net.ssl.keyStoreType": "jks"},
			env: map[string]string{"ACTIVEMQ_OPTS": "-Djavax.net.ssl.keyStore=/other"}, want: usual},
		"ACTIVEMQ_OPTS": {env: map[string]string{"ACTIVEMQ_OPTS": properties}, want: usual},
		"ACTIVEMQ_SSL_OPTS": {env: map[string]string{"ACTIVEMQ_SSL_OPTS": properties,
			"ACTIVEMQ_OPTS": "-Djavax.net.ssl.keyStore=/other"}, want: usual},
		"element before properties": {inside: `<sslContext><sslContext keyStore="/own"/></sslContext>`,
			env: map[string]string{"ACTIVEMQ_OPTS": properties}, want: keystore.Files{KeyStore: "/own"}},
	} {
		text := `<beans` + spring + `><bean class="org.springframework.beans.factory.config.` +
			`PropertyPlaceholderConfigurer"/>` + c.beside + `<broker` + ns + ` ` + c.attribute + `>` +
			c.inside + `<transportConnectors><transportConnector uri="ssl://0.0.0.0:1"/>` +
			`</transportConnectors></broker></beans>`
		got, err := Parse("/conf/activemq.xml", []byte(text), Options{Defines: c.defines,
			LookupEnv: func(name string) (string, bool) { v, ok := c.env[name]; return v, ok }})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if b := got.Broker(); b.TLS != c.want || len(got.Notices)+len(got.Unused) > 0 {
			t.Errorf("%s: %+v, notices %v, unused %v", name, b.TLS, got.Notices, got.Unused)
		}
	}
}

func TestAnOptionForTLSThatWillNotWorkIsReported(t *testing.T) {
	for uri, want := range map[string]string{
		"tcp://h:1?needClientAuth=true":                      "not enforced: option needClientAuth",
		"ssl://h:1?transport.needClientAuht=true":            "not enforced: unknown option",
		"ssl://h:1?needClientAuth=yes":                       "correct the value",
		"ssl://h:1?needClientAuth=true":                      "there is no trust store",
		"tcp://h:1?transport.enabledProtocols=TLSv1":         "applies to TLS connections only",
		"ssl://h:1?transport.enabledProtocols=TLSv1,TLSv1.2": "only TLS 1.2 is used",
		"ssl://h:1?enabledProtocols=TLSv1.2":                 "did you mean transport.enabledProtocols",
	} {
		c, err := Parse("a.xml", []byte(`<broker><sslContext><sslContext keyStore="k"/></sslContext>
			<transportConnectors><transportConnector uri="`+uri+`"/></transportConnectors></broker>`),
			Options{})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(c.Notices)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", uri, got, want)
		}
	}
}
