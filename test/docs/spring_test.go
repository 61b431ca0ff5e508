package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/must"
	"hopwire/test/need"
	"hopwire/test/wait"
)

// springBeans returns the client's file from the page on failover.
func springBeans(t *testing.T) string {
	t.Helper()
	for _, block := range xmlBlock.FindAllStringSubmatch(read(t, "docs/protocols/failover.md"), -1) {
		if block[2] == "beans" {
			return block[1]
		}
	}
	t.Fatal("the page on failover has no beans")
	return ""
}

// The listener of java/Client.java fails once for each message, so a message is processed only if
// the beans bring it back.
func TestTheSpringBeansSurviveARestart(t *testing.T) {
	need.Soak(t)
	classpath := filepath.Join(need.Spring(t), "*") + string(filepath.ListSeparator) +
		filepath.Join(need.JMS6(t), "*")
	r := newReader(t)
	address := fmt.Sprintf("127.0.0.1:%d", broker.FreePort(t))
	start := "hopwire start 'broker:(tcp://" + address + ")/a?dataDirectory=data'"
	r.run(start)

	beans := filepath.Join(r.dir, "beans.xml")
	text := strings.NewReplacer("a:61616", address, "b:61616", address).Replace(springBeans(t))
	must.OK(t, os.WriteFile(beans, []byte(text), 0o600))
	client := exec.CommandContext(t.Context(), "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-cp", classpath, filepath.Join("java", "Client.java"), beans)
	var output wait.Output
	client.Stdout = &output
	client.Stderr = &output
	input, err := client.StdinPipe()
	must.OK(t, err)
	must.OK(t, client.Start())
	t.Cleanup(func() { _ = client.Wait() }) // the end of the test's context has killed it

	process := func(body string) {
		_, err := fmt.Fprintln(input, body)
		must.OK(t, err)
		wait.For(t, maxWait, "the listener to process "+body, func() (string, bool) {
			return output.String(), strings.Contains(output.String(), "processed "+body)
		})
	}
	process("before")
	must.OK(t, r.brokers[0].Process.Kill())
	_ = r.brokers[0].Wait() // reports the kill
	r.run(start)
	process("after")
}
