package cli

import (
	"fmt"
	"strconv"
	"strings"

	"hopwire/internal/cli/command"
	"hopwire/internal/netio/address"
)

// withoutSecrets rewrites an error of kong that quotes a password: one that begins with a dash, one
// that the shell has split at a blank, or one in a misplaced URL.
func withoutSecrets(err error, args []string) error {
	text := err.Error()
	if strings.HasPrefix(text, `--define: expected "<key>=<value>"`) { // such as -D password:abc
		return command.UsageError("-D takes NAME=VALUE, but one has no =")
	}
	secret := "" // the name of the secret flag or -D option that the present argument follows
	for _, arg := range args {
		isUnexpected := strings.HasPrefix(text+",", "unexpected argument "+arg+",")
		isRefusedValue := strings.Contains(text, "perhaps try") &&
			strings.Contains(text, strconv.Quote(arg))
		name, _, hasValue := strings.Cut(arg, "=")
		isFlag := strings.HasPrefix(arg, "-")
		switch {
		case isUnexpected && strings.Contains(arg, "://"):
			return command.UsageError("unexpected argument " + address.Shown(arg))
		case isUnexpected && secret != "":
			return command.UsageError(fmt.Sprintf("unexpected argument after %s: put a value with blanks"+
				" in quotes", secret))
		case isRefusedValue && secret != "":
			return command.UsageError(fmt.Sprintf("%s needs a value: if that begins with a dash, write"+
				" %[1]s=VALUE", secret))
		case isUnexpected && hasValue && address.NamesSecret(name):
			return command.UsageError("unexpected argument " + name + "=...")
		case isFlag && (address.NamesSecret(name) || name == "--input"): // of hopwire encrypt
			secret = name
		case isFlag:
			secret = ""
		case hasValue && secret == "" && address.NamesSecret(name):
			secret = address.Shown(name)
		}
	}
	return err
}
