package cli

import (
	"io"
	"strings"

	"hopwire"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
)

// jmxFlags are the flags of hopwire start for the JMX port.
type jmxFlags struct {
	JMX string `name:"jmx" env:"HOPWIRE_JMX" placeholder:"ADDRESS" help:"@startJMX"`

	JMXPublic   string `name:"jmx-public-address" env:"HOPWIRE_JMX_PUBLIC_ADDRESS" placeholder:"ADDRESS" help:"@startJMXPublic"` //nolint:lll // a tag has one line
	JMXPassword string `name:"jmx-password-file" placeholder:"FILE" help:"@startJMXPassword"`
	JMXAccess   string `name:"jmx-access-file" placeholder:"FILE" help:"@startJMXAccess"`
}

func (f *jmxFlags) servesJMX() bool { return f.JMX != "" && !strings.EqualFold(f.JMX, "off") }

// jmxOptions converts the flags.
func (f *jmxFlags) jmxOptions(files int) (hopwire.JMXOptions, error) {
	switch {
	case !f.servesJMX():
		return hopwire.JMXOptions{}, nil
	case f.JMXPublic != "" && files > 1:
		return hopwire.JMXOptions{}, command.UsageError("--jmx-public-address is the address of one" +
			" broker; name one file")
	}
	return hopwire.JMXOptions{Address: f.JMX, PublicAddress: f.JMXPublic,
		PasswordFile: f.JMXPassword, AccessFile: f.JMXAccess}, nil
}

// printUnusedJMX reports flags for a port that is not asked for.
func (f *jmxFlags) printUnusedJMX(out io.Writer) {
	if f.JMX == "" && f.JMXPublic+f.JMXPassword+f.JMXAccess != "" {
		terminal.Fprintln(out, "the --jmx-* flags have no effect without a port; add --jmx ADDRESS")
	}
}
