//go:build profile

package main

import (
	"bytes"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"
)

// A binary with the tag "profile" writes CPU profiles into the directory HOPWIRE_PROFILES, for
// `make profile`. It writes one each second, because a benchmark may kill its broker.
func init() {
	dir := os.Getenv("HOPWIRE_PROFILES")
	if dir == "" {
		return
	}
	var next func()
	var profile bytes.Buffer
	start := func() {
		profile.Reset()
		if err := pprof.StartCPUProfile(&profile); err != nil {
			log.Fatal(err)
		}
		time.AfterFunc(time.Second, next)
	}
	next = func() {
		pprof.StopCPUProfile()
		name := fmt.Sprintf("%d-%d.pprof", os.Getpid(), time.Now().UnixMilli())
		if err := os.WriteFile(filepath.Join(dir, name), profile.Bytes(), 0o600); err != nil {
			log.Fatal(err)
		}
		start()
	}
	start()
}
