package certs

import (
	"os/exec"
	"strings"
	"testing"

	"hopwire/test/kit/need"
)

// Keytool runs Java's keytool in a directory, with Password for the store. The arguments are
// separated by spaces.
func Keytool(t testing.TB, dir, arguments string) {
	t.Helper()
	need.Java(t)
	cmd := exec.Command("keytool", append(strings.Fields(arguments), "-storepass", Password,
		"-noprompt", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC")...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("keytool %s: %v\n%s", arguments, err, out)
	}
}
