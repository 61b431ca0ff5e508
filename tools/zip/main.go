// Command zip writes the files below a directory to its standard output as a zip archive. The same
// names, contents, modes and times give the same bytes on every machine.
package main

import (
	"archive/zip"
	"errors"
	"fmt"
	"os"
	"time"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: zip DIRECTORY >FILE")
		os.Exit(2)
	}
	time.Local = time.UTC // the format has local times
	w := zip.NewWriter(os.Stdout)
	if err := errors.Join(w.AddFS(os.DirFS(os.Args[1])), w.Close()); err != nil {
		fmt.Fprintln(os.Stderr, "zip:", err)
		os.Exit(1)
	}
}
