package cli

import (
	"fmt"
	"io"
	"strings"

	"hopwire"
	"hopwire/internal/plural"
	"hopwire/internal/terminal"
)

// tellChecked tells what brokers would be, and what start would warn of.
func tellChecked(out io.Writer, setups []*hopwire.Setup) error {
	for _, setup := range setups {
		warnings, err := setup.Check()
		if err != nil {
			return err
		}
		terminal.Fprintf(out, "%s", describe(setup, setup))
		for _, line := range warnings {
			terminal.Fprintf(out, "  warning   %s\n", line)
		}
		if setup.InUse() {
			terminal.Fprintln(out, "  warning   the store's folder is in use by another broker, of"+
				" ActiveMQ or Hopwire: start waits as its slave until it ends")
		}
		terminal.Fprintln(out, "  checked   the file and the disk; addresses and ports are tried at"+
			" the start alone")
	}
	return nil
}

// ways are those to and from a broker: one that runs, or one that its setup would make.
type ways interface {
	Connectors() []hopwire.Connector
	Bridges() []hopwire.Bridge
}

// describe tells in a few lines what a broker is.
func describe(setup *hopwire.Setup, b ways) terminal.Text {
	var t strings.Builder
	terminal.Fprintf(&t, "broker %s  (%s)\n", setup.Name(), setup.File())
	for _, c := range b.Connectors() {
		terminal.Fprintf(&t, "  listens   %s%s\n", before(c.Name, c.Address), c.Address)
	}
	if len(b.Connectors()) == 0 {
		terminal.Fprintf(&t, "  listens   nowhere: no client can connect; add a transportConnector with"+
			" uri tcp://0.0.0.0:61616\n")
	}
	if dir := setup.Folder(); dir != "" {
		terminal.Fprintf(&t, "  store     %s\n", dir)
		if name := setup.Relative(); name != "" {
			terminal.Fprintf(&t, "            %s begins at the folder of the start: from another it is"+
				" another store\n", name)
		}
	} else {
		terminal.Fprintf(&t, "  store     none: persistent messages end with the process\n")
	}
	terminal.Fprintf(&t, "  limits    %s\n", limits(setup.Limits()))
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
		terminal.Fprintf(&t, "  routing   %s: any distance among Hopwire brokers; networkTTL=\"1\""+
			" keeps ActiveMQ's one hop\n", strings.Join(names, ", "))
	}
	return terminal.Text(t.String()) + remarks(setup)
}

// before is the name of a connector before its address; "" of one without, which is called so.
func before(name, address string) string {
	if name == address || strings.HasPrefix(name, address+"?") {
		return ""
	}
	return name + "  "
}

// limits tells what messages may take of memory and disks.
func limits(l hopwire.Limits) string {
	most := func(n int64) string {
		if n == 0 {
			return "without limit"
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

// onDisk tells that a limit is beyond what its disk has.
func onDisk(free int64) string { return " (its disk has " + plural.Bytes(free) + " free)" }

// remarks are the lines about a file: the compatibility level, and what is not as it says.
func remarks(setup *hopwire.Setup) terminal.Text {
	var t strings.Builder
	if l := setup.GuessedBase(); l != "" {
		terminal.Fprintf(&t, "  guessed   %s\n", l)
	}
	for _, l := range setup.Compatibility() {
		terminal.Fprintf(&t, "  compat    %s\n", l)
	}
	for _, r := range setup.Remarks() {
		word := "warning"
		if r.Ignored {
			word = "ignored"
		}
		terminal.Fprintf(&t, "  %s   %s\n", word, r.Text)
	}
	return terminal.Text(t.String())
}
