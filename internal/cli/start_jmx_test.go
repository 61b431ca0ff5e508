package cli

import (
	"strings"
	"testing"
)

func TestOnlyAFlagOrItsVariableOpensTheJMXPort(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	check := func(code int, pattern, args string) {
		t.Helper()
		expect(t, code, pattern, strings.Fields("start --check "+args)...)
	}
	a := simFile(t, "a.xml", `<broker brokerName="a" persistent="false"/>`)
	b := simFile(t, "b.xml", `<broker brokerName="b" persistent="false"><plugins>
		<simpleAuthenticationPlugin anonymousAccessAllowed="true"/></plugins></broker>`)
	check(exitDone, `^  jmx       service:jmx:rmi:///jndi/rmi://127.0.0.1:9000/jmxrmi$.*:9001/jmxrmi$`+
		`.*the JMX port has no login`, "--jmx 9000 "+a+" "+b)
	check(exitDone, `no effect without a port; add --jmx`, "--jmx-public-address mq1 "+a)
	check(exitUsage, `the address of one broker`, "--jmx 9000 --jmx-public-address mq1 "+a+" "+b)
	check(exitUsage, `needs a login; add --jmx-password-file`, "--jmx 0.0.0.0 "+a)
	check(exitDone, `0.0.0.0:1099/jmxrmi$`,
		"--jmx 0.0.0.0 --http off --http-users "+simFile(t, "users", "ann: a, admin")+" "+a)

	const agent = " -Dcom.sun.management.jmxremote."
	t.Setenv("ACTIVEMQ_SUNJMX_START", agent+"port=11099"+
		agent+"password.file="+simFile(t, "passwords", "ann s3cret\nbob s3cret")+
		agent+"access.file="+simFile(t, "levels", "ann readwrite"))
	check(exitDone, `jmxremote.port asks for a JMX port: .*start with --jmx PORT`, a)
	t.Setenv("HOPWIRE_JMX", "0.0.0.0:11099")
	check(exitDone, `0.0.0.0:11099/jmxrmi$.*passwords: user "bob" cannot log in`, a)
}

func TestTheContainersJMXUserNeedsThePort(t *testing.T) {
	inContainer(t)
	t.Setenv("ACTIVEMQ_JMX_USER", "ann")
	t.Setenv("ACTIVEMQ_JMX_PASSWORD", "two words")
	expect(t, exitDone, `there is no JMX port; set HOPWIRE_JMX`, "container", "--check")
	t.Setenv("HOPWIRE_JMX", "0.0.0.0:1099")
	expect(t, exitDone, `0.0.0.0:1099/jmxrmi$`, "container", "--check", "--http", "off")
}

func TestCheckJudgesTheJMXPortAsAStartWould(t *testing.T) {
	file := simFile(t, "a.xml", `<broker brokerName="a" persistent="false"><managementContext>
		<managementContext createConnector="true"/></managementContext><transportConnectors>
		<transportConnector uri="tcp://127.0.0.1:61616"/></transportConnectors></broker>`)
	expect(t, exitDone, `asks for a JMX port.*--jmx PORT`, "check", file)
	if out, code := play(t, "check", "--jmx", "1099", file); code != exitDone ||
		strings.Contains(out, "JMX port") {
		t.Errorf("with --jmx, check exits with %d and prints\n%s", code, out)
	}
	t.Setenv("HOPWIRE_JMX", "1099")
	expect(t, exitDone, `cannot read the password file`, "check", "--jmx-password-file=absent", file)
	t.Setenv("ACTIVEMQ_SUNJMX_START", "-Dcom.sun.management.jmxremote.ssl.need.client.auth=true")
	expect(t, exitFailed, `the JMX port stays closed.*ssl.need.client.auth`, "check", file)
}
