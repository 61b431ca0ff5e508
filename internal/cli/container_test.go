package cli

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"hopwire/internal/cli/container"
	"hopwire/test/kit/need"
)

// inContainer sets the variables of the image and a login, and returns the image's home.
func inContainer(t *testing.T) string {
	home := t.TempDir()
	t.Setenv("HOPWIRE_RUNTIME_DIR", filepath.Join(need.ShortDir(t), "run"))
	t.Setenv("ACTIVEMQ_HOME", home)
	t.Setenv("ACTIVEMQ_CONNECTION_USER", "app")
	t.Setenv("ACTIVEMQ_CONNECTION_PASSWORD", "secret")
	return home
}

func writeBroker(t *testing.T, content string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "activemq.xml")
	if err := os.WriteFile(file, []byte(`<broker persistent="false">`+content+`<transportConnectors>
		<transportConnector uri="tcp://0.0.0.0:0"/></transportConnectors></broker>`), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestHopwireStartInAContainerHasTheLoginOfTheVariables(t *testing.T) {
	inContainer(t)
	args := []string{"start", "--check", "--strict-listeners", "--http=off", writeBroker(t, "")}
	expect(t, exitUsage, `refused by --strict-listeners`, args...)
	expect(t, exitDone, ``, append([]string{"container", "hopwire"}, args...)...)
}

func TestAnonymousAccessBesideTheLoginOfTheVariablesIsReported(t *testing.T) {
	inContainer(t)
	expect(t, exitDone, `anonymousAccessAllowed lets anyone connect`, "container", "--check",
		"--http=off", writeBroker(t, `<plugins><simpleAuthenticationPlugin anonymousAccessAllowed="true"/>
		</plugins>`))
}

// The image has a copy of this file, so that backup and restore can name the store.
func TestTheContainersDefaultFileNamesTheSameStoreForEveryCommand(t *testing.T) {
	home := inContainer(t)
	file := filepath.Join(home, "conf", "default.xml")
	if err := errors.Join(os.Mkdir(filepath.Dir(file), 0o700),
		os.WriteFile(file, []byte(container.DefaultBroker), 0o600)); err != nil {
		t.Fatal(err)
	}
	store := regexp.QuoteMeta(filepath.Join(home, "data", "kahadb"))
	expect(t, exitDone, store, "container", "--check", "--http=off")
	expect(t, exitFailed, store+`: not found`, "container", "hopwire", "backup", "-", file)
}
