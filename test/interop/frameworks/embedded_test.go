package frameworks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestTheManualsEmbeddedActiveMQPassesMessagesByVMAndByAJMSBridge(t *testing.T) {
	jars := jarsIn(need.ActiveMQ6(t))
	page := string(must.Get(os.ReadFile("../../../docs/networks/bridges.md"))(t))
	_, recipe, _ := strings.Cut(page, "```java\n")
	recipe, _, found := strings.Cut(recipe, "```")
	if !found {
		t.Fatal("the page has no block of Java")
	}
	hopwire := broker.Start(t, broker.Hopwire, broker.Options{Name: "hub", Persistent: true})
	other := broker.Start(t, broker.Hopwire, broker.Options{Name: "other", Persistent: true})
	recipe = strings.Replace(recipe, "tcp://hopwire:61616", hopwire.URL(), 1)
	program := string(must.Get(os.ReadFile("java/Embedded.java"))(t))
	program = strings.Replace(program, "// RECIPE", recipe, 1)
	source := filepath.Join(t.TempDir(), "Embedded.java")
	must.OK(t, os.WriteFile(source, []byte(program), 0o600))

	data := t.TempDir()
	app := run(t, compile(t, source, jars), "Embedded", hopwire.URL(), other.URL(), data)
	var sent ledger
	sent.add(10)
	for _, queue := range []string{"orders", "answers", "invoices", "payments"} {
		sent.check(t, queue, app.await(queue, len(sent)))
	}
}
