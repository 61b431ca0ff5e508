package replicated_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"io/fs"
	"os"
	"path"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/integrity"
	"hopwire/test/kit/must"
)

var update = flag.Bool("update", false, "write the sample, if there is none")

// sample has the three directories of a group after a power failure: store format 12, log format 1
// and batch version 1. The stores have five messages, and only the logs have the other five and a
// record in several fragments. Every later version must open it, so it is never written again.
const sample = "testdata/format12-group.zip"

var sampleRecord = bytes.Repeat([]byte("fragment"), 1500)

func TestTheStoredSampleOfAGroupOpensWhole(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(sample); err != nil && *update {
		writeSample(t)
	}
	checkSample(t, sample)
}

func TestTheSampleOfAGroupThatTheReleaseWroteOpensWhole(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"format10-group-0.3.0.zip", "format12-group-0.4.0.zip"} {
		t.Run(name, func(t *testing.T) { checkSample(t, "testdata/"+name) })
	}
}

func TestTheFirstSampleOfAGroupOpensWhole(t *testing.T) {
	t.Parallel()
	checkSample(t, "testdata/format10-group.zip")
}

func checkSample(t *testing.T, file string) {
	alone, err := disk.Open(t.Context(),
		disk.Options{Dir: "b", FS: readSample(t, file), Replica: true})
	must.OK(t, err)
	wantMessages(t, alone, 5)
	must.OK(t, alone.Close())

	g := newGroup(t, readSample(t, file))
	g.start(addresses...)
	master := g.master()
	for _, address := range addresses {
		master = g.handOver(master, address)
		wantMessages(t, master, 10)
		records, err := store.AllRecords(master)
		if err != nil || len(records) != 1 || !bytes.Equal(records[0].Value, sampleRecord) {
			t.Errorf("%s has %d records, %v", address, len(records), err)
		}
		if _, err := g.fs.Stat(address + "/set-aside"); err == nil {
			t.Errorf("%s has taken its directory for damaged", address)
		}
	}
}

func readSample(t *testing.T, file string) vfs.FS {
	t.Helper()
	archive, err := zip.OpenReader(file)
	must.OK(t, err)
	defer archive.Close()
	mem := roomyFS()
	for _, entry := range archive.File {
		content, err := fs.ReadFile(archive, entry.Name)
		must.OK(t, errors.Join(err, mem.MkdirAll(path.Dir(entry.Name), 0o700)))
		f, err := mem.Create(entry.Name, vfs.WriteCategoryUnspecified)
		must.OK(t, err)
		_, err = f.Write(content)
		must.OK(t, errors.Join(err, f.Close()))
	}
	return mem
}

func writeSample(t *testing.T) {
	t.Helper()
	mem := roomyFS()
	g := newGroup(t, mem)
	g.start(addresses...)
	master := g.master()
	put(t, master, 1, 5)
	g.waitWhole(master)
	must.OK(t, g.stopAll())
	g.start(addresses...)
	master = g.master()
	g.waitWhole(master)
	put(t, master, 6, 10)
	must.OK(t, master.Apply([]*store.Batch{{Ops: []store.Op{
		{Kind: store.PutRecord, Name: "large", Value: sampleRecord}}}}))
	g.waitWhole(master)
	crashed := mem.CrashClone(vfs.CrashCloneCfg{})
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	var add func(name string)
	add = func(name string) {
		if content, err := integrity.Read(crashed, name); err == nil {
			w, err := archive.Create(name)
			must.OK(t, err)
			_, err = w.Write(content)
			must.OK(t, err)
			return
		}
		names, err := crashed.List(name)
		must.OK(t, err)
		for _, below := range names {
			add(path.Join(name, below))
		}
	}
	for _, address := range addresses {
		add(address)
	}
	must.OK(t, errors.Join(archive.Close(), os.WriteFile(sample, out.Bytes(), 0o644)))
}
