// Command hopwire is a message broker for networks of brokers. See hopwire --help.
package main

import (
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"
	_ "time/tzdata" // for TZ in the container image, which has no time zone files

	"hopwire/internal/cli"
)

func main() {
	signal.Ignore(syscall.SIGPIPE) // a write to a closed pipe returns an error instead
	// Go ends a crash with exit code 2, which here means a wrong command line or file. SIGABRT lets a
	// supervisor tell them apart.
	if runtime.GOOS != "windows" && os.Getenv("GOTRACEBACK") == "" {
		debug.SetTraceback("crash")
	}
	os.Exit(cli.Process())
}
