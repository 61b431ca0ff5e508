// Command missing prints the test prerequisites that this machine lacks, by the names that skipped
// tests show.
package main

import (
	"fmt"

	"hopwire/test/kit/need"
)

func main() {
	lines := need.Missing()
	for _, line := range lines {
		fmt.Println(line)
	}
	if len(lines) > 0 {
		fmt.Println("tests that need it are skipped; to install it run, on Debian as root: make deps")
	}
}
