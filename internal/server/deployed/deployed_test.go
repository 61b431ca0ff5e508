package deployed

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"hopwire/internal/manage"
	"hopwire/test/kit/must"
)

func TestABrokerFollowsItsRecordAndNoticesEdits(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	r := Beside(filepath.Join(dir, "activemq.xml"))
	expect := func(when string, want *manage.Deployment) {
		t.Helper()
		if got := Decode(Encode(r.Current())); Encode(got) != Encode(want) {
			t.Errorf("%s: the deployment is %+v, want %+v", when, got, want)
		}
	}
	expect("without a record", nil)

	want := manage.Deployment{Number: 8, ID: "a", Cluster: "c", Author: "ann@laptop", TimeMs: 1}
	write("activemq.xml", "deployed")
	write(keyFile, "renewed on the host")
	write(FileName, string(must.Get(json.Marshal(Record{want, map[string]string{keyFile: "other",
		"activemq.xml": Digest([]byte("deployed")), "environment": "unreadable"}}))(t)))
	expect("after a deployment", &want)

	write("activemq.xml", "a hotfix, which is longer")
	want.Edited = true
	expect("after an edit", &want)

	write(FileName, "{")
	expect("with a damaged record", nil)
}
