package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/kit/must"
	"hopwire/test/kit/postgres"
	"hopwire/test/kit/wait"
)

// onDatabase returns the text of a broker's file with a data source and more content.
func onDatabase(url, data, content string) string {
	return fmt.Sprintf(`<beans xmlns="http://www.springframework.org/schema/beans">
<bean id="db" class="org.postgresql.ds.PGSimpleDataSource"><property name="url" value="%s"/>
<property name="user" value="%s"/><property name="password" value="%s"/></bean>
<broker xmlns="http://activemq.apache.org/schema/core" brokerName="b" dataDirectory="%s">
<persistenceAdapter><jdbcPersistenceAdapter dataSource="#db"><locker>
<lease-database-locker lockAcquireSleepInterval="600000"/></locker></jdbcPersistenceAdapter>
</persistenceAdapter>%s</broker></beans>`, url, postgres.User, postgres.Password, data, content)
}

// logFunc is the writer of a log. It gets one line at a time.
type logFunc func(line string)

func (f logFunc) Write(p []byte) (int, error) { f(string(p)); return len(p), nil }

// quiet returns the options of a broker without a control socket, whose log goes to f.
func quiet(f logFunc) Options {
	return Options{NoControl: true, Log: slog.New(slog.NewTextHandler(f, nil))}
}

func TestOnlyABrokerThatWasNotAskedToStopReportsALostLease(t *testing.T) {
	db := postgres.Start(t, "fsync=off")
	for _, asked := range []bool{false, true} {
		running := make(chan *Broker, 1)
		s, err := Parse("a.xml", onDatabase(db.JDBCURL(), t.TempDir(), ""), quiet(func(line string) {
			if asked && strings.Contains(line, "msg=stopping") {
				(<-running).Stop()
			}
		}))
		if err != nil {
			t.Fatal(err)
		}
		b, err := s.Start(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		running <- b
		if _, err := db.Connect(t).Exec(t.Context(),
			"UPDATE hopwire_lease SET epoch = 7, expires = '-infinity'"); err != nil {
			t.Fatal(err)
		}
		if err := b.Wait(); err == nil || errors.Is(err, ErrLeaseLost) == asked {
			t.Errorf("asked to stop: %t; Wait: %v", asked, err)
		}
	}
}

func TestASlaveOnADatabaseWaitsForItsMastersHTTPPort(t *testing.T) {
	text := onDatabase(postgres.Start(t, "fsync=off").JDBCURL(), t.TempDir(), "")
	open := func(o Options, address string) (*Broker, error) {
		o.HTTP.Address = address
		s, err := Parse("a.xml", text, o)
		if err != nil {
			t.Fatal(err)
		}
		return s.Open(t.Context())
	}
	o := quiet(func(string) {})
	master, err := open(o, "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer end(t, master)
	url := master.HTTPURLs()[0]
	o.OnWait = func(string) { master.Stop() }
	slave, err := open(o, strings.Trim(strings.TrimPrefix(url, "http://"), "/"))
	if err != nil {
		t.Fatal(err)
	}
	defer end(t, slave)
	if got := slave.HTTPURLs(); len(got) != 1 || got[0] != url {
		t.Errorf("the new master serves %v, want %s", got, url)
	}
}

func TestRepairNamesTheDatabaseThatItCannotRepair(t *testing.T) {
	s, err := Parse("a.xml", onDatabase("jdbc:postgresql://127.0.0.1:1/x", t.TempDir(), ""),
		quiet(func(string) {}))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Repair(t.Context()); !errors.Is(err, ErrRefused) ||
		!strings.Contains(err.Error(), "postgresql://127.0.0.1:1/x") {
		t.Errorf("Repair: %v", err)
	}
}

// The file is never checked on the timer. Its second content is invalid.
func TestANewMasterAppliesTheChangesOfItsFileFirst(t *testing.T) {
	content := func(user string) string {
		return networkXML(`name="`+user+`" uri="static:(tcp://127.0.0.1:1)"`, "") +
			`<plugins><runtimeConfigurationPlugin checkPeriod="3600000"/><simpleAuthenticationPlugin>
			<users><authenticationUser username="` + user + `" password="p" groups="g"/></users>
			</simpleAuthenticationPlugin></plugins>`
	}
	path := file(t, `persistent="false"`, content("old"))
	log := &wait.Output{}
	s, err := Load(path, Options{NoControl: true, Log: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	changed, err := os.ReadFile(file(t, `persistent="false"`, content("new")))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	for _, text := range [][]byte{changed, []byte("<beans")} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		b, err := s.Open(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for _, user := range []string{"old", "new"} {
			conn, err := client.Dial(ctx, "tcp://inside", client.WithDialer(b.Dial),
				client.WithLogin(user, "p"))
			if (err == nil) != (user == "new") {
				t.Errorf("user %s: %v\n%s", user, err, log)
			}
			if err == nil {
				_ = conn.Close(ctx) // only the login matters
			}
		}
		end(t, b)
		if n := b.networks; len(n) != 1 || n[0].Name != "new" || n[0].started {
			t.Errorf("want only the new connector, and not started:\n%s", log)
		}
	}
}

func TestASlaveWithAnInvalidFileTakesOverWithItsLastValidUsers(t *testing.T) {
	t.Parallel()
	path := file(t, `dataDirectory="`+t.TempDir()+`"`, `<plugins>
		<runtimeConfigurationPlugin checkPeriod="100"/><simpleAuthenticationPlugin><users>
		<authenticationUser username="ann" password="old" groups="g"/></users>
		</simpleAuthenticationPlugin></plugins>`)
	edit := func(old, text string) {
		content := strings.Replace(string(must.Get(os.ReadFile(path))(t)), old, text, 1)
		must.OK(t, os.WriteFile(path+".new", []byte(content), 0o600))
		must.OK(t, os.Rename(path+".new", path))
	}
	master := must.Get(must.Get(Load(path, quiet(func(string) {})))(t).Open(t.Context()))(t)
	log := &wait.Output{}
	waiting := must.Get(Load(path, quiet(func(line string) { fmt.Fprint(log, line) })))(t)
	opened := make(chan *Broker, 1)
	go func() {
		b, _ := waiting.Open(t.Context()) // nil after an error
		opened <- b
	}()

	edit(`"old"`, `"new"`)
	wait.For(t, wait.Timeout, "the slave to read the new password", func() (string, bool) {
		s := waiting.reloaded.Load()
		return log.String(), s != nil && s.config.Broker().Auth.Users[0].Password == "new"
	})
	edit("<plugins>", "<plugins><misspelt/>")
	wait.For(t, wait.Timeout, "the slave's warning", func() (string, bool) {
		return log.String(), strings.Contains(log.String(), "NOT_RELOADED")
	})
	end(t, master)
	b := <-opened
	if b == nil {
		t.Fatalf("the slave did not take over:\n%s", log)
	}
	defer end(t, b)
	for password, want := range map[string]bool{"old": false, "new": true} {
		conn, err := client.Dial(t.Context(), "tcp://b", client.WithDialer(b.Dial),
			client.WithLogin("ann", password))
		if err == nil {
			must.OK(t, conn.Close(t.Context()))
		}
		if got := err == nil; got != want {
			t.Errorf("the password %q gets in: %v, want %v", password, got, want)
		}
	}
}
