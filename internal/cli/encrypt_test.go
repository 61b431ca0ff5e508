package cli

import (
	"strings"
	"testing"
)

func TestEncryptTakesItsSecretsWithoutTheCommandLine(t *testing.T) {
	t.Setenv("ACTIVEMQ_ENCRYPTION_PASSWORD", "key")
	var out, errOut strings.Builder
	if code := runMain(t, []string{"encrypt"}, strings.NewReader("pässword\r\n"), &out,
		&errOut); code != 0 {
		t.Fatal(code, errOut.String())
	}
	text := strings.TrimSpace(strings.TrimPrefix(out.String(), "Encrypted text: "))
	t.Setenv("ACTIVEMQ_ENCRYPTION_PASSWORD", "")
	expect(t, exitDone, `^Decrypted text: pässword\n$`, "decrypt", "--input", "ENC("+text+")",
		"--password-file", simFile(t, "key", "key\n"))
	expect(t, exitUsage, `no encryption password`, "decrypt", "--input", text)
	expect(t, exitUsage, `"DES" is not supported`, "encrypt", "--input=x", "--password=k",
		"--algorithm=DES")
	expect(t, exitFailed, `cannot be decrypted`, "decrypt", "--input=AAAA", "--password=k")
}
