package deploy

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/cli/service"
	"hopwire/internal/config"
	"hopwire/internal/setup/configcheck"
	"hopwire/test/kit/must"
)

func TestAServiceThatDeployCannotServeIsRefused(t *testing.T) {
	const unit = "[Service]\nWorkingDirectory=/amq\nEnvironment=HOPWIRE_RUNTIME_DIR=/run/hopwire\n" +
		"ExecStart=/usr/bin/hopwire start /etc/hopwire/activemq.xml\n" +
		"\n# drop-in\n[Service]\nExecStart=\n"
	l := &layout{readStart: func(args []string) ([]string, configcheck.Options, error) {
		return args, configcheck.Options{}, nil
	}}
	for dropIn, want := range map[string]string{
		"ExecStart=/usr/bin/hopwire start conf/activemq.xml":                   "/amq/conf/activemq.xml",
		"Environment=F=/a/activemq.xml\nExecStart=/usr/bin/hopwire start ${F}": "/a/activemq.xml",
		"ExecStart=/opt/wrapper.sh start /a/activemq.xml":                      "does not run /usr/bin",
		"ExecStart=/usr/bin/hopwire start /a/activemq.xml /b/activemq.xml":     "does not run one file",
		"ExecStart=/usr/bin/hopwire start /a/broker.xml":                       "does not run one file",
		"ExecStart=/usr/bin/hopwire start":                                     "does not run one file",
		"Environment=\nExecStart=/usr/bin/hopwire start /a/activemq.xml":       "HOPWIRE_RUNTIME_DIR",
	} {
		file, _, err := l.startOf(service.Parse([]byte(unit+dropIn+"\n"), nil))
		if got := fmt.Sprint(file, " ", err); !strings.Contains(got, want) {
			t.Errorf("with %q the result is %s, want %s", dropIn, got, want)
		}
	}
}

func TestADirectoryThatDeployCannotServeIsRefused(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{"file-system", "ext2/ext3", ""},
		{"file-system", "nfs", "network file system"},
		{"read-only", "\n", "read-only"},
		{"misplaced", "./data/db.data", "also contains /opt/amq/data/db.data"},
		{"activemq", "\n", "ActiveMQ runs"},
	} {
		h := &host{migrated: &layout{}, has: digests{"activemq.xml": "x"}}
		err := h.noteDirectory(reports{"directory": []byte("/opt/amq"), c.key: []byte(c.value)})
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("with %s %s: %v, want %q", c.key, c.value, err, c.want)
		}
	}
}

func TestABrokerThatWouldStartWithoutItsStoreIsRefused(t *testing.T) {
	load := func(attributes string) *config.Config {
		read := func(string) ([]byte, error) {
			return []byte(`<broker xmlns="http://activemq.apache.org/schema/core" ` + attributes +
				`/>`), nil
		}
		return must.Get(config.Load("/amq/activemq.xml", config.Options{ReadFile: read}))(t)
	}
	here, there := load(`dataDirectory="/a"`), load(`dataDirectory="/b"`)
	inMemory := load(`persistent="false"`)
	running := host{pid: "7", status: &status{DataFolder: "/a"}}
	stopped := host{pid: "0", start: true}
	staysStopped := host{pid: "0"}
	const opens, empty = "opens its existing store", "starts empty: there is no store"
	for name, c := range map[string]struct {
		host                  host
		old, now              *config.Config
		store, messages, want string
	}{
		"it keeps its store":     {running, here, here, "/a", opens, ""},
		"its unit moves it":      {running, here, here, "/b", opens, "without the messages in /a"},
		"it starts again":        {stopped, here, here, "/a", opens, ""},
		"it finds another store": {stopped, here, there, "/b", opens, "without its messages"},
		"it finds no store":      {stopped, here, here, "/b", empty, "finds none in /b"},
		"it does not answer":     {host{pid: "7"}, here, here, "/b", empty, "finds none in /b"},
		"it has never had one":   {stopped, inMemory, inMemory, "none", empty, ""},
		"the operator starts it": {staysStopped, here, there, "/b", empty, ""},
	} {
		h := c.host
		h.migrated = &layout{}
		h.oldConfig = c.old
		h.config = c.now
		err := h.refuseMovedStore(reports{"store": []byte(c.store), "messages": []byte(c.messages)})
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
