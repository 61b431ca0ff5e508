// Command missing prints the test prerequisites that this machine lacks, by the names that skipped
// tests show.
package main

import (
	"fmt"
	"strings"

	"hopwire/test/kit/need"
)

func main() {
	if names := need.Missing(); len(names) > 0 {
		fmt.Printf("Skipping the tests that need %s. On Debian, make deps as root installs the tools.\n",
			strings.Join(names, ", "))
	}
}
