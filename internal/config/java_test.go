package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const placeholderBroker = `<beans><bean class="org.springframework.beans.factory.config.` +
	`PropertyPlaceholderConfigurer"/><broker brokerName="${name:plain}" brokerId="${ID:none}"
	dataDirectory="${activemq.data}"/></beans>`

// loadInstalled writes files below a new root, and loads the activemq.xml in conf.
func loadInstalled(t *testing.T, conf string, files, env map[string]string) (*Config, string) {
	t.Helper()
	files[conf+"/activemq.xml"] = placeholderBroker
	root := install(t, files)
	c, err := Load(filepath.Join(root, conf, "activemq.xml"), Options{root: root,
		LookupEnv: func(name string) (string, bool) {
			value, set := env[name]
			return strings.ReplaceAll(value, "ROOT", root), set
		}})
	if err != nil {
		t.Fatal(err)
	}
	return c, root
}

// install writes files below a new directory, whose path replaces ROOT in them.
func install(t *testing.T, files map[string]string) (root string) {
	t.Helper()
	root = t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		text = strings.ReplaceAll(text, "ROOT", root)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestTheEnvFileGivesPlaceholdersAndDirectories(t *testing.T) {
	type set = map[string]string
	const named, moved = "ACTIVEMQ_OPTS=-Dname=mine\n", "ACTIVEMQ_DATA=ROOT/srv\n"
	for name, c := range map[string]struct {
		conf       string
		files, env set
		want       string // the broker's id and its store
	}{
		"bin/env":    {"mq/conf", set{"mq/bin/env": named + "export ID=7"}, nil, "7 /mq/data/mine"},
		"bin/setenv": {"mq/conf", set{"mq/bin/setenv": moved}, nil, "none /srv/plain"},
		"no file":    {"mq/conf", set{}, set{"ACTIVEMQ_OPTS": "-Dname=env"}, "none /mq/data/env"},
		"the environment wins": {"mq/conf", set{"mq/bin/env": named + moved + "export ID=7"},
			set{"ACTIVEMQ_OPTS": "-Dname=env", "ACTIVEMQ_DATA": "ROOT/own", "ID": "8"}, "8 /own/env"},
		"the script overrides -Dactivemq.data": {"mq/conf",
			set{"mq/bin/env": "ACTIVEMQ_OPTS=-Dactivemq.data=/x"}, nil, "none /mq/data/plain"},
		"ACTIVEMQ_BASE": {"etc/hopwire", set{"mq/bin/env": named}, set{"ACTIVEMQ_BASE": "ROOT/mq"},
			"none /mq/data/mine"},
		"ACTIVEMQ_HOME": {"etc/hopwire", set{"mq/bin/env": named}, set{"ACTIVEMQ_HOME": "ROOT/mq"},
			"none /mq/data/mine"},
		"/etc/default comes first": {"mq/conf", set{"mq/bin/activemq": "", "mq/bin/env": named,
			"etc/default/activemq": moved}, nil, "none /srv/plain"},
		"/etc/default is another broker's": {"mq/conf", set{"etc/default/activemq": moved}, nil,
			"none /mq/data/plain"},
		"Debian": {"etc/activemq/instances-enabled/main", set{
			"usr/share/activemq/activemq-options": `ACTIVEMQ_BASE="ROOT/lib/$INSTANCE"`}, nil,
			"none /var/lib/activemq/data/plain"},
		"a store from before the file was read": {"mq/conf", set{"mq/bin/env": named + moved,
			"mq/data/plain/KahaDB/format": "hopwire store 8\n"}, nil, "none /mq/data/plain"},
	} {
		config, root := loadInstalled(t, c.conf, c.files, c.env)
		b := config.Broker()
		got := b.ID + " " + strings.TrimPrefix(filepath.Dir(b.Persistence.Directory), root)
		if got != c.want || config.GuessedBase != "" {
			t.Errorf("%s: %s with the guess %q, want %s", name, got, config.GuessedBase, c.want)
		}
	}
}

func TestTheDirectoryForTemporaryFilesIsInTheBase(t *testing.T) {
	c, root := loadInstalled(t, "conf", map[string]string{"bin/env": `export ID='${java.io.tmpdir}'`},
		nil)
	if got := c.Broker().ID; got != filepath.Join(root, "tmp") {
		t.Error(got)
	}
}

func TestJavaOptionsThatChangeBehaviourAreReportedWithoutTheirValues(t *testing.T) {
	for options, want := range map[string]string{
		"-Xms1g -XX:+UseG1GC -Dcom.sun.management.jmxremote -Dunused=$(hostname)": "",
		"-Dorg.apache.activemq.audit=true -Dorg.apache.activemq.audit=false":      "",
		"-Dcom.sun.management.jmxremote.port=1099": "differs: the Java option " +
			"-Dcom.sun.management.jmxremote.port asks for a JMX port",
		"-javaagent:/a.jar=password=x": "unserved: the Java option -javaagent is not supported",

		"-Dname=$(hostname)": "unserved: -Dname depends on a command, and Hopwire runs none",
		"-Xmx$(nproc)g":      "differs: a Java option depends on a command, and Hopwire runs none",
		"-Xmx4GB":            "risk: the size of Java's heap is not valid",
	} {
		c, _ := loadInstalled(t, "conf", map[string]string{"bin/env": "\nACTIVEMQ_OPTS=\"" + options +
			`"`}, nil)
		got := ""
		for _, n := range c.Notices {
			got += n.Impact.String() + ": " + n.Text
			if n.Pos.Line != 2 || n.Pos.File != c.EnvFile {
				t.Errorf("%s: reported at %s", options, n.Pos)
			}
		}
		if got != want {
			t.Errorf("%s: %q, want %q", options, got, want)
		}
	}
}
