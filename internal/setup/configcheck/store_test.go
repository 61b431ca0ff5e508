package configcheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAStoreDirectoryMustBeWritableOrCreatable(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	cases := map[string]string{dir: "", dir + "/new/deep": "",
		file: "cannot write to the store directory " + file + " (not a directory)",
		file + "/sub": "cannot create the store directory " + file + "/sub (" + file + ": not a" +
			" directory)"}
	if os.Geteuid() != 0 { // root may write anywhere
		if err := os.Mkdir(dir+"/locked", 0o500); err != nil {
			t.Fatal(err)
		}
		cases[dir+"/locked/sub"] = "locked: permission denied"
	}
	for path, want := range cases {
		err := Writable(path)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", path, err, want)
		}
	}
}
