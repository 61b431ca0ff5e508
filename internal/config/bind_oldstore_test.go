package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The names of the files are those that ActiveMQ 5.7 and 5.15 write.
func TestAnOldStoreIsReplacedUnlessItHasFiles(t *testing.T) {
	const db = `<bean id="db" class="org.postgresql.ds.PGSimpleDataSource"/>`
	const database, memory = "a database", "memory"
	for _, c := range []struct{ adapter, beside, file, store string }{
		{`<levelDB directory="d" logSize="1" sync="true"/>`, "", "d/0000000000000000.log", "d/hopwire"},
		{`<levelDB directory="file:d" logDirectory="l"/>`, "", "l/00000000000000a0.log", "d/hopwire"},
		{`<levelDB/>`, "", "LevelDB/0000000000000000.index", "data/b/KahaDB"},
		{`<bean class="org.apache.activemq.leveldb.LevelDBStore"><property name="directory" ` +
			`value="d"/><property name="sync" value="true"/></bean>`, "", "d/dirty.index", "d/hopwire"},
		{`<amqPersistenceAdapter directory="d" maxFileLength="2mb"><locker><shared-file-locker/>` +
			`</locker></amqPersistenceAdapter>`, "", "d/journal/data-1", "d/hopwire"},
		{`<amqPersistenceAdapter/>`, "", "data/b/journal/data-12", "data/b/KahaDB"},
		{`<amqPersistenceAdapterFactory dataDirectory="d"/>`, "", "d/journal/data-1", "d/hopwire"},
		{`<amqPersistenceAdapterFactory/>`, "", "activemq-data/localhost/journal/data-1",
			"data/b/KahaDB"},
		{`<kahaPersistenceAdapter dir="d"/>`, "", "d/data-queue-data-1", "d/hopwire"},
		{`<kahaPersistenceAdapter/>`, "", "activemq-data/b-kahastore/data-queue-data-1", "data/b/KahaDB"},
		{`<journaledJDBC journalLogFiles="5" dataDirectory="d"/>`, "", "d/derbydb/seg0", "d/hopwire"},
		{`<journalPersistenceAdapterFactory dataDirectory="d"/>`, "", "d/journal/log-000.dat",
			"d/hopwire"},
		{`<jdbcPersistenceAdapter dataDirectory="d"/>`, "", "d/derbydb/seg0", "d/hopwire"},
		{`<journaledJDBC dataSource="#db" useQuickJournal="true"/>`, db,
			"activemq-data/journal/log-001.dat", database},
		{`<journalPersistenceAdapter journal="#j"><persistenceAdapter><memoryPersistenceAdapter/>` +
			`</persistenceAdapter></journalPersistenceAdapter>`, `<bean id="j" class="JournalImpl">` +
			`<constructor-arg><value>j</value></constructor-arg></bean>`, "j/log-000.dat", memory},
	} {
		t.Chdir(t.TempDir())
		property := "persistenceAdapter"
		if strings.Contains(c.adapter, "Factory") {
			property = "persistenceFactory"
		}
		read := func(attributes string) (*Config, error) {
			return Parse("f.xml", fmt.Appendf(nil, `<beans>%s<broker brokerName="b" dataDirectory="data" `+
				`%s><%s>%s</%[3]s></broker></beans>`, c.beside, attributes, property, c.adapter), Options{})
		}
		got, err := read("")
		if err != nil {
			t.Errorf("%s: %v", c.adapter, err)
			continue
		}
		p := got.Broker().Persistence
		store := map[Adapter]string{KahaDB: p.Directory, JDBC: database, MemoryAdapter: memory}
		if store[p.Adapter()] != filepath.FromSlash(c.store) {
			t.Errorf("%s: the store is in %s, want %s", c.adapter, store[p.Adapter()], c.store)
		}
		for _, n := range got.Notices {
			if n.Impact == Unserved || n.Impact == Risk {
				t.Errorf("%s: %s", c.adapter, n)
			}
		}
		if err := os.MkdirAll(filepath.Dir(c.file), 0o700); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(filepath.Dir(c.file), "activemq.log"), nil)
		if _, err := read(""); err != nil {
			t.Errorf("%s, beside an unrelated file: %v", c.adapter, err)
		}
		write(t, c.file, nil)
		if _, err := read(""); err == nil || !strings.Contains(err.Error(), "hopwire drain") {
			t.Errorf("%s, with %s: %v", c.adapter, c.file, err)
		}
		for _, unwanted := range []string{`persistent="false"`, `deleteAllMessagesOnStartup="true"`} {
			if _, err := read(unwanted); err != nil {
				t.Errorf("%s, with %s: %v", c.adapter, unwanted, err)
			}
		}
	}
}

func TestAJournalKeepsTheSettingsOfItsDatabase(t *testing.T) {
	const statements = `<statements><statements tablePrefix="shop_"/></statements>`
	for _, inside := range []string{statements, "<jdbcAdapter><jdbcPersistenceAdapter>" + statements +
		"</jdbcPersistenceAdapter></jdbcAdapter>"} {
		c, err := parseJDBC(`<journaledJDBC dataSource="#db">`+inside+`</journaledJDBC>`,
			`<bean id="db" class="org.postgresql.ds.PGSimpleDataSource" p:databaseName="mq"/>`)
		if err != nil {
			t.Fatal(err)
		}
		if d := c.Broker().Persistence.Database; d.Name != "mq" || d.TablePrefix != "shop_" {
			t.Errorf("%s: %+v", inside, d)
		}
	}
}

// Two brokers that relied on a lock in a database must not both become masters unnoticed.
func TestAnOldStoreReportsADatabaseLocker(t *testing.T) {
	c, err := parse(t, "", `<persistenceAdapter><levelDB><locker><lease-database-locker/></locker>`+
		`</levelDB></persistenceAdapter>`, Options{})
	if err != nil || !strings.Contains(fmt.Sprint(c.Notices), "not in the database") {
		t.Errorf("%v, %v", c, err)
	}
}

// Hopwire is seldom started from the directory that ActiveMQ's script or service had.
func TestARelativeOldStoreIsFoundInTheInstallation(t *testing.T) {
	for _, working := range []string{".", "bin", "bin/linux-x86-64"} {
		base := t.TempDir()
		t.Chdir(t.TempDir())
		dir := filepath.Join(base, working, "store")
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, "dirty.index"), nil)
		_, err := parse(t, "", `<persistenceAdapter><levelDB directory="store"/></persistenceAdapter>`,
			Options{Defines: map[string]string{"activemq.base": base}})
		if !strings.Contains(fmt.Sprint(err), dir+" may have messages") {
			t.Errorf("%s: %v", working, err)
		}
	}
}

func TestALevelDBStoreInsideMKahaDBIsNotLeftBehind(t *testing.T) {
	t.Chdir(t.TempDir())
	read := func() error {
		_, err := parse(t, "", `<persistenceAdapter><mKahaDB directory="m">`+
			`<filteredPersistenceAdapters><filteredKahaDB><persistenceAdapter><levelDB/>`+
			`</persistenceAdapter></filteredKahaDB></filteredPersistenceAdapters></mKahaDB>`+
			`</persistenceAdapter>`, Options{})
		return err
	}
	if err := os.MkdirAll("m/0", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := read(); err != nil {
		t.Errorf("without files: %v", err)
	}
	write(t, "m/0/0000000000000000.log", nil)
	if err := read(); !strings.Contains(fmt.Sprint(err), "hopwire drain") {
		t.Errorf("with files: %v", err)
	}
	write(t, "m/format", []byte("hopwire store 1\n"))
	if err := read(); err != nil {
		t.Errorf("with the store of an earlier release: %v", err)
	}
}
