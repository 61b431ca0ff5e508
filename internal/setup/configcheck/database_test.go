package configcheck

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func onDatabase(name, url string) *File {
	text := fmt.Sprintf(`<broker brokerName=%q><persistenceAdapter><jdbcPersistenceAdapter>
		<dataSource><bean class="org.postgresql.ds.PGSimpleDataSource">
		<property name="url" value="jdbc:postgresql://%s"/></bean></dataSource>
		</jdbcPersistenceAdapter></persistenceAdapter><transportConnectors>
		<transportConnector uri="tcp://127.0.0.1:61616"/></transportConnectors></broker>`, name, url)
	return Read(name+".xml", Options{
		ReadFile: func(string) ([]byte, error) { return []byte(text), nil }})
}

func TestTwoFilesOnOneDatabaseAreAMasterAndItsSlave(t *testing.T) {
	for _, tt := range []struct {
		name, url string
		pair      bool
	}{
		{"a", "one,two/mq", true},
		{"b", "two:5432/mq?currentSchema=public", true},
		{"a", "one/other", false},
		{"a", "one/mq?currentSchema=other", false},
		{"a", "three/mq", false},
	} {
		r, err := Check([]*File{onDatabase("a", "one,two/mq"), onDatabase(tt.name, tt.url)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		clash := slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Rule == NameClash })
		if tt.pair && len(r.Findings) > 0 || !tt.pair && !clash {
			t.Errorf("%s on %s: %v", tt.name, tt.url, r.Findings)
		}
	}
}

func TestAMissingCertificateOfTheDatabaseIsReported(t *testing.T) {
	f := onDatabase("a", "db/mq?ssl=true&amp;sslrootcert=/no/such.crt")
	if len(f.Findings) != 1 || f.Findings[0].Rule != KeyStoreUnreadable ||
		!strings.Contains(f.Findings[0].Text, "/no/such.crt") {
		t.Errorf("%v", f.Findings)
	}
}
