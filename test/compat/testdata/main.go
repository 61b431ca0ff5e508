// This program replaces cmd/hopwire in the clone of a release. It hands over to another binary.
package main

import (
	"log"
	"os"
	"syscall"
)

func main() {
	log.Fatal(syscall.Exec(`BINARY`, os.Args, os.Environ()))
}
