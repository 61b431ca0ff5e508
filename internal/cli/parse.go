package cli

import (
	"context"
	"reflect"

	"github.com/alecthomas/kong"

	"hopwire/internal/cli/command"
)

// This file stands in for kong's Kong.Parse and Context.Run, which look up methods by a name that
// is not a constant. If such a call can be reached, the linker keeps the exported methods of nearly
// all types, which costs 4 MB of code and tables, and 3 MB of resident memory.

// runner is a command.
type runner interface {
	Run(ctx context.Context, s *command.Streams) error
}

// parse reads a command line into the parser's grammar. Of kong's hooks it calls only those of
// --help and --version, and the Validate methods.
func parse(parser *kong.Kong, args []string) (*kong.Context, error) {
	parsed, err := kong.Trace(parser, args)
	if err != nil {
		return nil, err
	}
	if parsed.Error != nil {
		return nil, parsed.Error
	}
	for _, step := range parsed.Path {
		if step.Flag == nil {
			continue
		}
		switch flag := step.Flag.Target.Interface().(type) {
		case kong.VersionFlag:
			err = flag.BeforeReset(parser, vars)
		case interface{ BeforeReset(*kong.Context) error }: // --help, whose type is not exported
			err = flag.BeforeReset(parsed)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := parsed.Reset(); err != nil { // sets the defaults, and the values of the environment
		return nil, err
	}
	if err := parsed.Resolve(); err != nil {
		return nil, err
	}
	if _, err := parsed.Apply(); err != nil {
		return nil, err
	}
	return parsed, parsed.Validate()
}

// CheckSyntax returns the parser's error for a command line, or nil. It runs no command.
func CheckSyntax(args []string) error {
	parser, err := newParser(&grammar{}, onlyCommand(args[0]))
	if err == nil {
		_, err = parse(parser, args)
	}
	return err
}

// runnerOf returns the command of a node of kong's model, or nil if it has no Run method.
func runnerOf(node *kong.Node) runner {
	r, _ := reflect.TypeAssert[runner](node.Target.Addr())
	return r
}
