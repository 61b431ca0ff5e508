package server

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestANameHasNoOptions(t *testing.T) {
	for text, want := range map[string]string{
		"q": "queue://q", "topic://a.b": "topic://a.b",
		"q?consumer.x=1": "q?consumer.x=1: consumer options are not part of a name; write queue://q",
		"a.>":            "queue://a.>", // as clients make them that send to it
		"a,b":            "queue://a,b is a list of destinations; name one",
	} {
		got, err := parseSingleName(text)
		said := got.String()
		if err != nil {
			said = err.Error()
		}
		if said != want || (err != nil) != strings.Contains(want, " ") {
			t.Errorf("%s is %s, %v; want %s", text, got, err, want)
		}
		if err != nil && message.KindOf(err) != message.IllegalState {
			t.Errorf("%s: the kind of %v is %v", text, err, message.KindOf(err))
		}
	}
	b := run(t, `persistent="false"`, `<destinations><queue physicalName="q"/></destinations>`,
		Options{})
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	const name = "q?consumer.x=1"
	_, explained := b.Explain(ctx, name, "")
	_, purged := b.Purge(ctx, name, "")
	_, removed := b.Remove(ctx, name, "")
	for verb, err := range map[string]error{"explain": explained, "purge": purged, "remove": removed} {
		if err == nil || !strings.Contains(err.Error(), "options are not part of a name") {
			t.Errorf("%s: %v", verb, err)
		}
	}
}

// The status is read from other working directories, so the path must be absolute.
func TestTheDataFolderIsTheSameFromEverywhere(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	t.Chdir(t.TempDir())
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	b := run(t, `dataDirectory="data"`, "", Options{})
	for who, status := range map[string]func(context.Context) (*manage.Status, error){
		"a broker": b.Status, "a slave": (&slave{setup: named(t, "b", "data", "")}).Status,
	} {
		st, err := status(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if want := filepath.Join(here, "data", "b", "KahaDB"); st.DataFolder != want {
			t.Errorf("%s has its store in %q, want %q", who, st.DataFolder, want)
		}
	}
	b = run(t, `persistent="false"`, "", Options{})
	if st, err := b.Status(ctx); err != nil || st.DataFolder != "" {
		t.Errorf("without a store it is %q, %v", st.DataFolder, err)
	}
}
