package tokens

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/idp"
	"hopwire/test/kit/need"
)

func TestCheckFindsMistakesWithoutContactingTheProvider(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	p := idp.Start(t)
	module := fmt.Sprintf("org.apache.activemq.jaas.OAuth2LoginModule sufficient oauth2.issuer=%q",
		p.URL)
	const audience, client = " oauth2.audience=a", `userName="edge" password="s3cret" `
	endpoint := fmt.Sprintf(`tokenEndpoint="%s/token" `, p.URL)
	for _, c := range []struct{ options, connector, want string }{
		{audience + ` consoleClientId=c consoleClientSecret=s3cret`, client + endpoint,
			"0 risks served"},
		{audience + " consoleClientId=a", "", "consoleClientId is also an accepted audience"},
		{"", "", "option oauth2.audience is missing"},
		{audience + " audience=b", "", `no option "audience"`},
		{audience + ` caCertificate="absent.pem"`, "", "caCertificate: "},
		{audience + ` oauth2.jwksUrl="http://idp.invalid/keys"`, "", "reached without TLS"},
		{audience + ` bearerTokenFile="absent"`, "", "bearerTokenFile: "},
		{audience + ` roleMapping="CN=mq,OU=Groups,DC=corp=admins"`, "", "looks like a part of a DN"},
		{audience + ` roleMapping="'CN=mq,DC=corp'=admins,ops=a"`, client + endpoint, "0 risks served"},
		{audience, endpoint, "has a tokenEndpoint, but no client"},
		{audience, `tokenScope="mq"`, "tokenScope needs tokenEndpoint"},
		{audience, client + `tokenEndpoint="https://a:s3cret@idp.invalid"`, "not a valid URL"},
		{audience, client + `tokenEndpoint="http://idp.invalid"`, "connector up has no TLS"},
		{audience, client + endpoint + `tokenCaCertificate="absent.pem"`, "gets no token"},
	} {
		file := certs.File(t, "activemq.xml", fmt.Appendf(nil, `<broker
			xmlns="http://activemq.apache.org/schema/core" persistent="false"><networkConnectors>
			<networkConnector name="up" uri="static:(tcp://127.0.0.1:1)" %s/></networkConnectors>
			<transportConnectors><transportConnector uri="tcp://127.0.0.1:61616"/></transportConnectors>
			<plugins>%s</plugins></broker>`, c.connector, plugins))
		out, err := broker.Command(t, "check", "--clients=own-broker",
			"-Djava.security.auth.login.config="+writeLogins(t, module+c.options), file).CombinedOutput()
		text := strings.Join(strings.Fields(string(out)), " ")
		if !strings.Contains(text, c.want) {
			t.Errorf("want %q, got %v:\n%s", c.want, err, out)
		}
		wantNoSecrets(t, text)
	}
	if n := p.State().Requests; n > 0 {
		t.Errorf("check has sent %d requests", n)
	}
}
