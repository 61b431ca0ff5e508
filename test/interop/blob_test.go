package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestJavaClientsSendBlobsWithALoginInThePath(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	dir, http := t.TempDir(), fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	must.OK(t, os.WriteFile(filepath.Join(dir, "ID_old-1_1"), []byte("from ActiveMQ"), 0o600))
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true, Flags: []string{
		"--http", http, "--http-fileserver", dir, "--http-fileserver-limit", "2mb",
		"--http-users", certs.File(t, "users", []byte("app: k3y, fileserver"))}})
	const rest = "no login: refused\nbefore the host: refused\nin the path: received\n" +
		"Authenticator: refused\nAuthenticator, download: from ActiveMQ\n"
	for jars, want := range map[string]string{
		filepath.Join(need.ActiveMQ(t), "lib"): "default protocols: received\n" + rest,
		need.JMS6(t):                           "default protocols: refused\n" + rest,
	} {
		out, err := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp",
			filepath.Join(jars, "*"), "testdata/Blobs.java", b.URL(), http).CombinedOutput()
		got := ""
		for line := range strings.Lines(string(out)) {
			if text, ok := strings.CutPrefix(line, "> "); ok {
				got += text
			}
		}
		if err != nil || got != want {
			t.Errorf("%s: %v\n%s", jars, err, out)
		}
		if files, err := os.ReadDir(dir); len(files) != 1 {
			t.Errorf("the folder has %v: %v", files, err)
		}
	}
}
