package cli

import (
	"io"
	"slices"
	"strings"

	"hopwire"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/config/schema"
	"hopwire/internal/server"
	"hopwire/internal/setup/configcheck"
)

// jmxFlags are the flags of hopwire start and hopwire check for the JMX port.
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
		PasswordFile: f.JMXPassword, AccessFile: f.JMXAccess, KeepOpen: true}, nil
}

// printUnusedJMX reports flags for a port that is not asked for.
func (f *jmxFlags) printUnusedJMX(out io.Writer) {
	if f.JMX == "" && f.JMXPublic+f.JMXPassword+f.JMXAccess != "" {
		terminal.Fprintln(out, "the --jmx-* flags have no effect without a port; add --jmx ADDRESS")
	}
}

// checkJMX corrects and completes the findings of a file, for a start with these flags.
func (f *jmxFlags) checkJMX(file *configcheck.File) {
	if file.Config == nil {
		return
	}
	o, _ := f.jmxOptions(1) // the files are those of separate processes
	file.Findings = slices.DeleteFunc(file.Findings, func(found configcheck.Finding) bool {
		return f.servesJMX() && found.Consequence == schema.JMXPortClosed
	})
	file.Findings = append(file.Findings, server.JMXFindings(file.Config, o)...)
}
