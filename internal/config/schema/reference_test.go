package schema

import (
	"flag"
	"os"
	"testing"
)

var update = flag.Bool("update", false, "rewrite docs/reference/configuration.md")

// TestTheReferenceSaysWhatTheSchemaSays keeps the reference page up to date.
func TestTheReferenceSaysWhatTheSchemaSays(t *testing.T) {
	const page = "../../../docs/reference/configuration.md"
	want := Reference()
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Error("docs/reference/configuration.md is not that of the schema; " +
			"go test ./internal/config/schema -update")
	}
}
