package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"hopwire"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/domain/message"
	"hopwire/internal/setup/configcheck"
)

// printChecked describes the brokers as a start would, with its warnings.
func printChecked(ctx context.Context, out io.Writer, setups []*hopwire.Setup) error {
	for _, setup := range setups {
		warnings, err := setup.Check()
		if err != nil {
			return err
		}
		terminal.Fprintf(out, "%s", describe(setup, setup))
		content, err := setup.Content(ctx, func(line string) {
			terminal.Fprintf(out, "  counting  %s\n", line)
		})
		if err != nil {
			return err
		}
		terminal.Fprintf(out, "  messages  the broker %s\n", content)
		for _, line := range warnings {
			terminal.Fprintf(out, "  warning   %s\n", line)
		}
		if dir := setup.Folder(); dir != "" {
			if err := configcheck.Writable(dir); err != nil {
				return message.Errorf(message.Unavailable, "%w; %s", err, configcheck.WritableFix)
			}
		}
		if setup.InUse() {
			terminal.Fprintln(out, "  warning   another broker, ActiveMQ or Hopwire, has locked the store"+
				" directory: a start waits as its slave until it stops")
		}
		terminal.Fprintln(out, "  checked   the file and the disk, but no addresses or ports. Run"+
			" hopwire check for the compatibility report.")
	}
	return nil
}

// endpoints are the listeners and bridges of a running broker, or those that a setup would create.
type endpoints interface {
	Connectors() []hopwire.Connector
	Bridges() []hopwire.Bridge
	HTTPURLs() []string
	JMXURL() string
}

// describe summarises a broker in a few lines.
func describe(setup *hopwire.Setup, b endpoints) terminal.Text {
	var t strings.Builder
	terminal.Fprintf(&t, "broker %s  (%s)\n", setup.Name(), setup.File())
	for _, c := range b.Connectors() {
		terminal.Fprintf(&t, "  listens   %s%s\n", connectorLabel(c.Name, c.Address), c.Address)
	}
	if len(b.Connectors()) == 0 {
		terminal.Fprintf(&t, "  listens   nowhere: no client can connect; %s\n",
			configcheck.NoListenerFix)
	}
	for _, url := range b.HTTPURLs() {
		terminal.Fprintf(&t, "  console   %s\n", url)
	}
	if url := b.JMXURL(); url != "" {
		terminal.Fprintf(&t, "  jmx       %s\n", url)
	}
	if dir := setup.Folder(); dir != "" {
		terminal.Fprintf(&t, "  store     %s\n", dir)
		if name := setup.Relative(); name != "" {
			terminal.Fprintf(&t, "            %s is a relative path: starting from another directory"+
				" creates a new, empty store\n", name)
		}
	} else if database := setup.Database(); database != "" {
		terminal.Fprintf(&t, "  store     %s\n", database)
	} else {
		terminal.Fprintf(&t, "  store     none: persistent messages are lost when the broker stops\n")
	}
	terminal.Fprintf(&t, "  limits    %s\n", limits(setup.Limits()))
	if setup.HasScheduler() {
		terminal.Fprintln(&t, "  scheduler on: delayed and repeated messages wait until they are due")
	}
	for _, n := range b.Bridges() {
		terminal.Fprintf(&t, "  bridge    %s to %s", n.Name, n.URI)
		if n.Addresses > 1 {
			terminal.Fprintf(&t, ", of %d addresses", n.Addresses)
		}
		if n.State != "" {
			terminal.Fprintf(&t, ": %s", n.State)
		}
		terminal.Fprintln(&t)
	}
	if names := setup.Routing(); len(names) > 0 {
		// --one-hop is no advice here, because --clients=any-broker and roamingClients override it.
		terminal.Fprintf(&t, "  routing   %s: any distance between Hopwire brokers; without"+
			" routing=\"true\", networkTTL=\"1\" keeps ActiveMQ's one hop\n", strings.Join(names, ", "))
	}
	return terminal.Text(t.String()) + remarks(setup)
}

// connectorLabel returns a connector's name and a space, or "" if it is named after its address.
func connectorLabel(name, address string) string {
	if name == address || strings.HasPrefix(name, address+"?") {
		return ""
	}
	return name + "  "
}

// limits formats the limits on memory and disk space.
func limits(l hopwire.Limits) string {
	most := func(n int64) string {
		if n == 0 {
			return "unlimited"
		}
		return plural.Bytes(n)
	}
	text := "memory " + most(l.MemoryBytes)
	if l.OfHeap > 0 {
		text += fmt.Sprintf(" (%d %% of %s, which stands for the Java heap)", l.OfHeap,
			plural.Bytes(l.HeapBytes))
	}
	if !l.Stored {
		return text
	}
	left := func(free int64) string {
		if free == 0 {
			return ""
		}
		return onDisk(free)
	}
	return text + ", store " + most(l.StoreBytes) + left(l.StoreFree) + ", temp " +
		most(l.TempBytes) + left(l.TempFree)
}

// onDisk returns the note for a limit that exceeds the free disk space.
func onDisk(free int64) string { return " (its disk has " + plural.Bytes(free) + " free)" }

// builtInName stands in place of a path for the configuration that needs no file.
const builtInName = "default configuration"

// remarks lists the compatibility level and the settings that do not work as written.
func remarks(setup *hopwire.Setup) terminal.Text {
	var t strings.Builder
	if l := setup.GuessedBase(); l != "" {
		terminal.Fprintf(&t, "  guessed   %s\n", l)
	}
	// The levels differ only in a default of network connectors, and the built-in file has none.
	if setup.File() != builtInName {
		for _, l := range setup.Compatibility() {
			terminal.Fprintf(&t, "  compat    %s\n", l)
		}
	}
	harmless := 0
	for _, r := range setup.Remarks() {
		switch level := configcheck.Level(r.Level); level {
		case configcheck.Harmless:
			harmless++
		case configcheck.NotServed:
			terminal.Fprintf(&t, "  missing   %s\n", r.Text)
		case configcheck.Differs:
			terminal.Fprintf(&t, "  differs   %s\n", r.Text)
		default:
			terminal.Fprintf(&t, "  warning   %s\n", r.Text)
		}
	}
	if harmless > 0 {
		terminal.Fprintf(&t, "  ignored   %s; hopwire check --all shows details\n",
			plural.Of(harmless, "harmless setting"))
	}
	return terminal.Text(t.String())
}
