package cli

import (
	"os"
	"path/filepath"
	"testing"

	"hopwire/test/kit/must"
)

// A broker reads these files only when it opens a management port, or at a login.
func TestCheckNamesAMistakeInEachFileOfTheManagementPorts(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"jolokia-access.xml", "<restrict>\n<commands></comands></restrict>",
			`jolokia-access.xml: .*line 2.*comands.*Jolokia refuses all requests`},
		{"jolokia-access.xml", "<restrict><filter><bean>x</bean></filter></restrict>",
			`jolokia-access.xml: <filter> may only`},
		{"jolokia-access.xml", "", `jolokia-access.xml: the file has no element`},
		{"jmx.access", "ann readwrite\nbob readwrit", `"bob" cannot log in`},
		{"jmx.password", "ann x7Kq2mZp\nbob two words", `"bob" cannot log in`},
	} {
		file := simFile(t, "a.xml", `<broker brokerName="a" persistent="false"><transportConnectors>
			<transportConnector uri="tcp://127.0.0.1:61616"/></transportConnectors></broker>`)
		dir := filepath.Dir(file)
		files := map[string]string{"jmx.password": "ann x7Kq2mZp\nbob Zp3mQq8x",
			"jmx.access": "ann readwrite\nbob readonly"}
		files[c.name] = c.text
		for name, text := range files {
			must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
		t.Setenv("ACTIVEMQ_CONF", dir)
		t.Setenv("ACTIVEMQ_SUNJMX_START", "-Dcom.sun.management.jmxremote.port=1099"+
			" -Dcom.sun.management.jmxremote.password.file="+filepath.Join(dir, "jmx.password"))
		expect(t, exitDone, c.want, "check", file)
	}
}
