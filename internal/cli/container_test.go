package cli

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hopwire/internal/cli/container"
	"hopwire/test/kit/must"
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

func TestTheMountsOfAnotherImageAreNamedWithTheSettingsThatUseThem(t *testing.T) {
	home := inContainer(t)
	conf := filepath.Join(home, "..", "activemq", "conf")
	data := filepath.Join(home, "..", "activemq", "data")
	text := strings.Replace(container.DefaultBroker, `"localhost"`, `"theirs"`, 1)
	must.OK(t, errors.Join(os.MkdirAll(conf, 0o700), os.Mkdir(data, 0o700),
		os.WriteFile(filepath.Join(conf, "activemq.xml"), []byte(text), 0o600)))
	check := []string{"container", "--check", "--http=off"}

	// The container keeps its configuration and its store.
	expect(t, exitDone, `default configuration applies.*ACTIVEMQ_CONF=`+regexp.QuoteMeta(conf)+
		`\nwarning: the store is in `+regexp.QuoteMeta(filepath.Join(home, "data", "kahadb"))+
		`.*ACTIVEMQ_DATA=`+regexp.QuoteMeta(data), check...)

	t.Setenv("ACTIVEMQ_CONF", conf)
	t.Setenv("ACTIVEMQ_DATA", data)
	out, code := play(t, check...)
	usesBoth := strings.Contains(out, "theirs") && strings.Contains(out, filepath.Join(data, "kahadb"))
	if code != exitDone || !usesBoth || strings.Contains(out, "set ACTIVEMQ_") {
		t.Errorf("with both settings, the exit code is %d:\n%s", code, out)
	}
}

func TestWithAFileTheVariablesOfAnotherImageAreOnlyNamed(t *testing.T) {
	inContainer(t)
	t.Setenv("ACTIVEMQ_ADMIN_LOGIN", "PLANTED1")
	t.Setenv("ACTIVEMQ_ADMIN_PASSWORD", "PLANTED2")
	t.Setenv("ACTIVEMQ_WEB_PASSWORD", "PLANTED3")
	const warning = "does not read ACTIVEMQ_ADMIN_LOGIN or ACTIVEMQ_ADMIN_PASSWORD; for the clients'"
	expectWarning := func(want bool, file ...string) {
		t.Helper()
		out, code := play(t, append([]string{"container", "--check", "--http=off"}, file...)...)
		if code != exitDone || strings.Contains(out, warning) != want ||
			strings.Contains(out, "PLANTED") {
			t.Errorf("the exit code is %d; want 0, no value, and a warning: %v\n%s", code, want, out)
		}
	}
	open := writeBroker(t, "")
	expectWarning(false, open) // this image's variables are set too

	t.Setenv("ACTIVEMQ_CONNECTION_USER", "")
	t.Setenv("ACTIVEMQ_CONNECTION_PASSWORD", "")
	expectWarning(true, open)
	expect(t, exitUsage, `refused by --strict-listeners`, // clients still need no login
		"container", "--check", "--http=off", "--strict-listeners", open)
	expectWarning(false, writeBroker(t, `<plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="${ACTIVEMQ_ADMIN_LOGIN}" password="${ACTIVEMQ_ADMIN_PASSWORD}"
		groups="users"/></users></simpleAuthenticationPlugin></plugins>`))
}

func TestWithoutAFileAContainerNeedsALoginOrTheWishForNone(t *testing.T) {
	inContainer(t)
	t.Setenv("ACTIVEMQ_CONNECTION_USER", "")
	t.Setenv("ACTIVEMQ_CONNECTION_PASSWORD", "")
	const refusal = `ACTIVEMQ_CONNECTION_USER.*HOPWIRE_ALLOW_ANONYMOUS=true`
	check := []string{"container", "--check", "--http=off"}
	expect(t, exitUsage, refusal, check...)
	t.Setenv("ACTIVEMQ_ADMIN_PASSWORD", "only the console's")
	t.Setenv("ACTIVEMQ_USERNAME", "app")
	t.Setenv("HOPWIRE_ALLOW_ANONYMOUS", "false")
	expect(t, exitUsage, refusal, check...)
	t.Setenv("HOPWIRE_ALLOW_ANONYMOUS", "true")
	expect(t, exitDone, `there is no authentication`, check...)
	t.Setenv("ACTIVEMQ_PASSWORD", "secret")
	expect(t, exitDone, `HOPWIRE_ALLOW_ANONYMOUS has no effect`,
		append(check, "--strict-listeners")...)
}
