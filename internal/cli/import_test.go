package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"hopwire/internal/domain/message"
	jt "hopwire/internal/persistence/kahadb/journaltest"
)

func TestImportListsStopsAtDamageAndRunsOnce(t *testing.T) {
	data := t.TempDir()
	dir, jobs := filepath.Join(data, "kahadb"), filepath.Join(data, "b", "scheduler")
	add := func(n int64) jt.Record {
		return jt.Tx{}.Add(jt.Message(message.Destination{Kind: message.Queue, Name: "Q\x1b"}, n, "m"))
	}
	jt.Write(t, dir, map[int][]byte{1: jt.File(add(1)), 2: jt.File(add(2)), 5: jt.File(add(3))})
	jt.Write(t, jobs, map[int][]byte{1: jt.File(jt.AddJob("j",
		jt.Message(message.Destination{Kind: message.Queue, Name: "J"}, 9, "m"), 1, 0))})
	file := filepath.Join(data, "b.xml")
	if err := os.WriteFile(file, fmt.Appendf(nil,
		`<broker xmlns="http://activemq.apache.org/schema/core"
		brokerName="b" dataDirectory=%q><persistenceAdapter><kahaDB directory=%q/></persistenceAdapter>
		</broker>`, data, dir), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, exitDone, `the first start imports their messages`, "start", "--check", file)
	expect(t, exitDone,
		`queue://Q[^\x1b]+: 3 messages; pins journal files 1-2, 5\n.*nothing was written`,
		"import", "--dry-run", dir)
	expect(t, exitUsage, `pass --scheduler `+jobs, "import", dir)
	expect(t, exitUsage, `has no KahaDB journal`, "import", data)

	cleanUp := []string{"import", "--clean-up", "--scheduler", jobs, dir}
	expect(t, exitFailed, `have not been imported`, cleanUp...)

	damaged := jt.File(add(2))
	damaged[50] ^= 1
	jt.Write(t, dir, map[int][]byte{2: damaged})
	expect(t, exitFailed, `db-2.log is damaged at offset 0.*hopwire import --accept-loss '`+dir+
		`' --scheduler '`+jobs, "start", file)
	expect(t, exitFailed, `db-2.log is damaged at offset 0.*--accept-loss`,
		"import", "--scheduler", jobs, dir)
	expect(t, exitDone, `1 damaged place skipped.*imported 2 messages, .* 1 scheduled message into`,
		"import", "--scheduler", jobs, "--accept-loss", dir)
	expect(t, exitFailed, `already has a Hopwire store`, "import", "--scheduler", jobs, dir)
	expect(t, exitDone, `they have been imported.*import --clean-up '`+dir, "start", "--check", file)

	jt.Write(t, dir, map[int][]byte{6: jt.File(jt.Trace())}) // ActiveMQ has started
	expect(t, exitDone, `has delivered since are delivered again.*move hopwire-db .*format and`,
		"start", "--check", file)
	expect(t, exitFailed, `changed since the import.*--accept-loss`, cleanUp...)

	if err := os.Remove(filepath.Join(dir, "db-6.log")); err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(t.TempDir(), "scheduler")
	jt.Write(t, other, map[int][]byte{1: jt.File(jt.Trace())})
	expect(t, exitFailed, other+` has not been imported`, "import", "--clean-up", "--scheduler", other,
		dir)
	expect(t, exitDone, `deleted 4 files`, cleanUp...)
	left, _ := filepath.Glob(filepath.Join(data, "*", "*db*"))
	if len(left) != 1 || filepath.Base(left[0]) != "hopwire-db" {
		t.Errorf("the clean-up has left %v", left)
	}
}

func TestAnAdapterWithoutADirectoryIsLookedForWhereActiveMQKeepsIt(t *testing.T) {
	t.Chdir(t.TempDir())
	jt.Write(t, "KahaDB", map[int][]byte{1: jt.File(jt.Trace())})
	if err := os.WriteFile("b.xml", []byte(`<broker xmlns="http://activemq.apache.org/schema/core">
		<persistenceAdapter><kahaDB/></persistenceAdapter></broker>`), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, exitDone, `the first start imports their messages`, "start", "--check", "b.xml")
}

func TestACheckSaysWithWhichMessagesTheBrokerStarts(t *testing.T) {
	// ActiveMQ has run in its installation, on a file with a relative directory.
	home := t.TempDir()
	queue := message.Destination{Kind: message.Queue, Name: "Q"}
	kahaDB := filepath.Join(home, "store")
	jt.Write(t, kahaDB, map[int][]byte{1: jt.File(jt.Tx{}.Add(jt.Message(queue, 1, "m")))})
	file := filepath.Join(home, "conf", "activemq.xml")
	if err := errors.Join(os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file,
		[]byte(`<broker xmlns="http://activemq.apache.org/schema/core" brokerName="b">
		<persistenceAdapter><kahaDB directory="store"/></persistenceAdapter></broker>`), 0o600),
	); err != nil {
		t.Fatal(err)
	}

	t.Chdir(t.TempDir())
	stranded := `has 1 KahaDB journal .* outside the store`
	expect(t, exitDone, `the broker starts empty.*`+stranded+`.*start Hopwire in the directory `+
		regexp.QuoteMeta(home), "start", "--check", file)
	expect(t, exitFailed, stranded, "check", file) // for its lack of a connector
	if err := errors.Join(os.Mkdir("store", 0o700),
		os.WriteFile("store/format", []byte("hopwire store 8\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	expect(t, exitDone, `opens its existing store.*`+stranded+`.*have not been imported`,
		"start", "--check", file)

	t.Chdir(home)
	expect(t, exitDone, `the broker imports 1 message, `, "start", "--check", file)
}
