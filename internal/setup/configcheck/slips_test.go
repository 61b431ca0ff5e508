package configcheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

// soundFiles have no risk.
var soundFiles = map[string]string{
	"credentials": "app.password=PLANTED1\napp.user=app\nport=1\n",
	"console":     "root: PLANTED2, admin\n",
	"activemq.xml": `<beans xmlns="http://www.springframework.org/schema/beans">
<bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer">
  <property name="location" value="file:${activemq.conf}/credentials"/></bean>
<broker xmlns="http://activemq.apache.org/schema/core" dataDirectory="${activemq.conf}">
  <destinationPolicy><policyMap><policyEntries>
    <policyEntry queue="orders.*" storeLimit="1 gb" memoryLimit="1 mb"/>
  </policyEntries></policyMap></destinationPolicy>
  <destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
    <virtualTopic name="events.>"/>
  </virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>
  <plugins><simpleAuthenticationPlugin><users>
    <authenticationUser username="${app.user}" password="${app.password}" groups="apps"/>
  </users></simpleAuthenticationPlugin></plugins>
  <systemUsage><systemUsage><memoryUsage><memoryUsage limit="64 mb"/></memoryUsage>
    <storeUsage><storeUsage limit="10 gb"/></storeUsage></systemUsage></systemUsage>
  <transportConnectors><transportConnector uri="tcp://127.0.0.1:${port}"/></transportConnectors>
</broker>
<bean id="hopwireConsole" class="org.eclipse.jetty.server.ServerConnector" abstract="true">
  <property name="host" value="127.0.0.1"/><property name="port" value="2"/>
  <property name="users" value="${activemq.conf}/console"/></bean></beans>`,
}

func TestASlipInAnyFileIsOneRiskAndTheFileIsStillServed(t *testing.T) {
	const lacksRole = `does not have the role "admin"`
	for _, c := range []struct{ old, now, want string }{
		{"port=1", "port=3\nport=1", ""},
		{"PLANTED1", "$PLANTED1", ""},
		{"=app", "=app ", ""},
		{", admin", ", viewer # no admin", ""},
		{", admin", ", Admin, admin", ""},
		{`"1 gb"`, `"10 gb"`, ""},
		{`"10 gb"`, `"0"`, ""},
		{"orders.*", "*.a.>,b.>.>", ""},

		{"app.password=", "app.password=PLANTED3\napp.password=", `"app.password" has more than one`},
		{"=PLANTED1", "=${inner}\ninner=PLANTED1\ninner=PLANTED3", `"inner" has more than one`},
		{"PLANTED1", "", "has an empty password"},
		{"PLANTED1", "PLANTED1 ", "ends in a blank"},
		{"PLANTED1", `"PLANTED1"`, "is in quotes"},
		{"PLANTED1", `'PLANTED1'`, "is in quotes"},
		{"=app", `="app"`, "is in quotes"},
		{"${app.password}", "$PLANTED.password", "looks like a placeholder"},
		{"${app.user}", "$(app.user)", "looks like a placeholder"},
		{"root:", "root: PLANTED3, admin\nroot:", "has more than one line"},
		{"PLANTED2", `"PLANTED2"`, "has quotes"},
		{", admin", ", Admin", lacksRole},
		{", admin", " admin", lacksRole},
		{", admin", ", admin # PLANTED", lacksRole},
		{`"1 gb"`, `"20 gb"`, "storeLimit is above"},
		{`"1 mb"`, `"65 mb"`, "memoryLimit is above"},
		{"orders.*", "orders*", "is no wildcard"},
		{"orders.*", "a,orders.>.eu", "is no wildcard"},
		{"events.>", "events>", "is no wildcard"},
	} {
		dir := t.TempDir()
		for name, text := range soundFiles {
			text = strings.Replace(text, c.old, c.now, 1)
			must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
		findings := Read(filepath.Join(dir, "activemq.xml"), Options{}).Findings
		var risks []string
		for _, f := range findings {
			if f.Level == Risk {
				risks = append(risks, f.Line())
			}
			if f.Level == Risk && !f.StrictOnly {
				t.Errorf("with %q: the risk fails check --production, which the last release passed", c.now)
			}
		}
		got := strings.Join(risks, "\n")
		if len(risks) != min(len(c.want), 1) || !strings.Contains(got, c.want) {
			t.Errorf("with %q: risks = %q, want %q", c.now, risks, c.want)
		}
		if VerdictOf(findings) != Served || strings.Contains(got, "PLANTED") {
			t.Errorf("with %q: findings = %v, want a served file and no password", c.now, findings)
		}
	}
}
