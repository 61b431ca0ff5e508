package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func makeStore(t *testing.T, dir string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "format"), []byte("hopwire store 6\n"))
}

// The first release read these files differently, and created its store in the former directory.
func TestAStoreInTheFormerDirectoryIsNotAbandoned(t *testing.T) {
	const kahaDB = `<broker><persistenceAdapter><kahaDB ` +
		`directory="DIR"/></persistenceAdapter></broker>`
	in := func(dir string) string { return strings.Replace(kahaDB, "DIR", dir, 1) }
	for _, tt := range []struct{ beans, former, now string }{
		{in("file:new"), "file:new", "new"},
		{`<broker dataDirectoryFile="file:new"/>`, "file:new/localhost/KahaDB", "new/localhost/KahaDB"},
		{`<property-placeholder properties="dir=old"/>` + in("${dir}"), "old", "new"},
		{`<property-placeholder properties="dir=old"/><broker brokerName="${dir}"/>`,
			"activemq-data/old/KahaDB", "activemq-data/new/KahaDB"},
		{`<property-placeholder/>` + in("a${file.separator:-}b"), "a-b", "a/b"},
		{`<broker><persistenceAdapter><mKahaDB><directory>new</directory></mKahaDB>` +
			`</persistenceAdapter></broker>`, "activemq-data/localhost/KahaDB", "new"},
		{`<kahaDB id="k" directory="new"/><broker><property name="persistenceAdapter" ref="k"/></broker>`,
			"activemq-data/localhost/KahaDB", "new"},
	} {
		t.Chdir(t.TempDir())
		expect := func(dir, notice string) {
			t.Helper()
			c, err := Parse("f.xml", []byte("<beans>"+tt.beans+"</beans>"),
				Options{Defines: map[string]string{"dir": "new"}})
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, n := range c.Notices {
				if n.Kind == Warning && !strings.HasPrefix(n.Text, "<mKahaDB>") {
					got += n.Text
				}
			}
			if is := c.Broker().Persistence.Directory; is != dir || !strings.HasSuffix(got, notice) ||
				notice == "" && got != "" {
				t.Errorf("%s\n\tuses %s, want %s; notices %q", tt.beans, is, dir, got)
			}
		}
		expect(tt.now, "")
		makeStore(t, tt.former)
		expect(tt.former, "created the store in "+tt.former)
		makeStore(t, tt.now)
		expect(tt.now, "left another store in "+tt.former)
	}
}

func TestADirectoryNamedLikeItsPlaceholderIsReported(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("${activemq.data}", 0o700); err != nil {
		t.Fatal(err)
	}
	c, err := parse(t, `dataDirectory="${activemq.data}"`, "", Options{})
	if err != nil || len(c.Notices) != 2 || !strings.Contains(c.Notices[1].Text, "literally called") {
		t.Errorf("%v, %v", c, err)
	}
}

// The temp store, which is wiped at start, must not overlap the store or other kept data.
func TestTheTempStoreDoesNotOverlapKeptData(t *testing.T) {
	kahaDB := func(dir string) string {
		return `<persistenceAdapter><kahaDB directory="` + dir + `"/></persistenceAdapter>`
	}
	for _, tt := range []struct{ attributes, inside, want string }{
		{``, ``, ""},
		{``, kahaDB("data"), ""},
		{``, kahaDB("data/b"), ""},
		{``, kahaDB("data/b/tmp_storage"), "among the store's files"},
		{``, kahaDB("data/b/tmp_storage/b.hopwire"), "the store data/b/tmp_storage/b.hopwire is in"},
		{`tmpDataDirectory="x"`, kahaDB("x/c.hopwire"), ""},
		{`tmpDataDirectory="x"`, kahaDB("x/b.hopwired"), ""},
		{`tmpDataDirectory="x"`, kahaDB("x/b.hopwire"), "the store x/b.hopwire is inside the temp store"},
		{`tmpDataDirectory="x"`, kahaDB("y/../x/b.hopwire/store"),
			"is inside the temp store x/b.hopwire"},
		{`tmpDataDirectory="x" dataDirectoryFile="x/b.hopwire"`, kahaDB("y"), "the dataDirectory x/b."},
		{`tmpDataDirectory="data/b/KahaDB"`, ``, "among the store's files in data/b/KahaDB"},
		{`tmpDataDirectory="data/b/KahaDB/db"`, ``, "among the store's files in data/b/KahaDB"},
		{`tmpDataDirectory="x/tmp"`, kahaDB("x"), ""},
		{`tmpDataDirectory="y"`, `<tempDataStore><pListStoreImpl directory="x"/></tempDataStore>` +
			kahaDB("x/b.hopwire"), "the store x/b.hopwire is inside the temp store x/b.hopwire"},
		{`tmpDataDirectory="x" persistent="false"`, kahaDB("x/b.hopwire"), ""},
	} {
		_, err := parse(t, `brokerName="b" dataDirectory="data" `+tt.attributes, tt.inside, Options{})
		switch {
		case tt.want == "" && err != nil:
			t.Errorf("%s %s: %v", tt.attributes, tt.inside, err)
		case tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want) ||
			!strings.Contains(err.Error(), "name another tmpDataDirectory")):
			t.Errorf("%s %s: %v, want %q", tt.attributes, tt.inside, err, tt.want)
		}
	}
}
