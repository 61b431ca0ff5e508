package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// sample is a module whose public package aliases internal types. "-- " starts a file.
const sample = `-- go.mod
module m

go 1.27
-- m.go
package m

import "m/internal/core"

type Status = core.Status
type Event = core.Event
type Started = core.Started

const Limit = core.Limit

const Version = "1.0"

func Open(name string) (*Status, error) { return nil, nil }
-- internal/core/core.go
package core

import "time"

const Limit = 10

type Status struct {
	Name   string
	Queues []Queue
	counts
}

func (Status) Age() time.Duration { return 0 }

type counts struct{ Sent int }

type Queue struct{ Depth int; secret int }

type Event interface{ isEvent() }

type Started struct{ At time.Time }

func (Started) isEvent() {}
`

// listingOf returns the listing of sample after the replacements, which are pairs of old and new.
func listingOf(t *testing.T, replacements ...string) (root, listing string) {
	t.Helper()
	root = t.TempDir()
	files := strings.Split(strings.NewReplacer(replacements...).Replace(sample), "-- ")
	for _, file := range files[1:] {
		name, text, _ := strings.Cut(file, "\n")
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	listing, err := listAPI(root, ".")
	if err != nil {
		t.Fatal(err)
	}
	return root, listing
}

func TestOnlyChangesThatBreakACallerAreReported(t *testing.T) {
	_, released := listingOf(t)
	for _, c := range []struct {
		name string
		edit []string
		want string // part of the report; "" for a compatible change
	}{
		{"internal package moved", []string{"internal/core", "internal/a/b", "core", "b"}, ""},
		{"internal names changed", []string{"[]Queue", "[]Dest", "type Queue", "type Dest",
			"secret", "hidden", "isEvent", "event", "counts", "totals"}, ""},
		{"field added", []string{"Name   string", "Name, ID string"}, ""},
		{"field of an alias removed", []string{"Name   string", ""}, "Name: removed"},
		{"nested field renamed", []string{"Depth", "Size"}, "Depth: removed"},
		{"promoted field removed", []string{"Sent int", ""}, "Sent: removed"},
		{"method removed", []string{"Age()", "age()"}, "Age: removed"},
		{"parameter changed", []string{"name string", "name []byte"}, "M_Open: changed"},
		{"constant changed", []string{"= 10", "= 11"}, "M_Limit: value changed"},
		{"a new version", []string{`"1.0"`, `"1.1"`}, ""},
		{"the version is no constant", []string{"const Version", "var Version"}, "M_Version: changed"},
		{"no longer comparable", []string{"secret int", "secret []int"}, "comparable"},
		{"no longer an event", []string{"(Started) isEvent", "(Started) other"}, "no longer implements"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			root, current := listingOf(t, c.edit...)
			broken, err := incompatibleChanges(root, released, current)
			if err != nil {
				t.Fatal(err)
			}
			report := strings.Join(broken, "\n")
			if (report == "") != (c.want == "") || !strings.Contains(report, c.want) {
				t.Errorf("report %q, want %q", report, c.want)
			}
		})
	}
}
