package cli

import (
	"context"
	"runtime/debug"

	"hopwire"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
)

// versionCommand is hopwire version.
type versionCommand struct{}

// Run prints the version.
func (versionCommand) Run(_ context.Context, s *command.Streams) error {
	_, err := terminal.Fprintln(s.Out, about())
	return err
}

// releaseCommit is set by make build and make dist, because the go command records no commit in a
// linked git worktree or with -buildvcs=false.
var releaseCommit string

// about returns the version line, with the commit if the binary was built in a git checkout.
func about() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return hopwire.About()
	}
	return hopwire.About() + commitOf(info.Settings)
}

// commitOf formats the commit that the go command recorded, or returns "".
func commitOf(settings []debug.BuildSetting) string {
	commit, modified := releaseCommit, false
	for _, s := range settings {
		switch s.Key {
		case "vcs.revision":
			commit = s.Value
		case "vcs.modified":
			modified = s.Value == "true"
		}
	}
	if commit == "" {
		return ""
	}
	return " commit " + commit[:min(len(commit), 12)] + command.TextIf(modified, " (modified)")
}
