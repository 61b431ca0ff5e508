package deploy

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"hopwire/internal/server/deployed"
	"hopwire/test/kit/must"
)

func TestTheRecordOfAReleaseIsReadWhole(t *testing.T) {
	for _, name := range []string{"record-1-0.7.0.json", "record-2-0.11.0.json"} {
		t.Run(name, func(t *testing.T) { readWhole(t, must.Get(os.ReadFile("testdata/"+name))(t)) })
	}
}

func readWhole(t *testing.T, sample []byte) {
	r := parseRecord(sample)
	if r == nil {
		t.Fatal("the record is refused")
	}
	if again := must.Get(json.MarshalIndent(r, "", "  "))(t); string(again)+"\n" != string(sample) {
		t.Errorf("the record is read as\n%s", again)
	}
	if !slices.Equal(r.hosts(), []string{"mq1"}) {
		t.Errorf("the cluster has the hosts %v", r.hosts())
	}

	dir := t.TempDir()
	file := filepath.Join(dir, "activemq.xml")
	must.OK(t, os.WriteFile(file, []byte("deployed"), 0o600))
	must.OK(t, os.WriteFile(filepath.Join(dir, deployed.FileName), sample, 0o600))
	if got := deployed.Beside(file).Current(); got == nil || *got != r.Deployment {
		t.Errorf("a broker reads %+v, want %+v", got, r.Deployment)
	}
}
