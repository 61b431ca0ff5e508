// Command hopwire is a message broker for networks of brokers. See hopwire --help.
package main

import (
	"os"
	"os/signal"
	"syscall"
	_ "time/tzdata" // for TZ in the container image, which has no time zone files

	"hopwire/internal/cli"
)

func main() {
	signal.Ignore(syscall.SIGPIPE) // a write to a closed pipe returns an error instead
	os.Exit(cli.Process())
}
