// Package completion generates shell completion scripts from kong's model of the command line.
// The scripts complete commands, flags and enumerated values, and fall back to file names.
package completion

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"hopwire/internal/domain/message"
)

// flagsOf returns the visible flags of a command, with --help.
func flagsOf(app *kong.Application, command *kong.Node) []*kong.Flag {
	flags := []*kong.Flag{app.HelpFlag}
	for _, f := range command.Flags {
		if !f.Hidden {
			flags = append(flags, f)
		}
	}
	return flags
}

// choices returns the values of an enumeration, separated by spaces, or "".
func choices(v *kong.Value) string { return strings.ReplaceAll(v.Enum, ",", " ") }

func commandNames(app *kong.Application) string {
	var names []string
	for _, command := range app.Children {
		names = append(names, command.Name)
	}
	return strings.Join(names, " ")
}

func reasonCodes() string {
	var codes []string
	for _, group := range message.ReasonGroups() {
		for _, r := range group.Texts {
			codes = append(codes, string(r.Reason))
		}
	}
	return strings.Join(codes, " ")
}

// firstArgument returns the choices for a command's first argument, or "".
func firstArgument(app *kong.Application, command *kong.Node) string {
	switch {
	case command.Name == "help":
		return commandNames(app) + " " + reasonCodes()
	case command.Name == "list":
		return "queues topics connections consumers producers durables jobs"
	case len(command.Positional) > 0:
		return choices(command.Positional[0])
	}
	return ""
}

// summary returns the first sentence of a help text.
func summary(help string) string {
	first, _, _ := strings.Cut(help, ". ")
	return strings.TrimSuffix(first, ".")
}

// quote makes text one word for all three shells.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// Bash returns the script for bash.
func Bash(app *kong.Application) string {
	var cases []string
	for _, command := range app.Children {
		var names []string
		for _, f := range flagsOf(app, command) {
			names = append(names, "--"+f.Name)
			if f.Enum != "" {
				cases = append(cases, fmt.Sprintf("    %s:--%s:*) words=%s ;;\n", command.Name, f.Name,
					quote(choices(f.Value))))
			}
		}
		cases = append(cases, fmt.Sprintf("    %s:*:-*) words=%s ;;\n", command.Name,
			quote(strings.Join(names, " "))))
		if first := firstArgument(app, command); first != "" {
			cases = append(cases, fmt.Sprintf("    %[1]s:%[1]s:*) words=%s ;;\n", command.Name,
				quote(first)))
		}
	}
	return fmt.Sprintf(`# bash completion for %[1]s
_%[1]s() {
  local cur=${COMP_WORDS[COMP_CWORD]} prev=${COMP_WORDS[COMP_CWORD-1]} words=
  # bash splits --flag=value into three words.
  if [ "$cur" = = ]; then cur=; elif [ "$prev" = = ]; then prev=${COMP_WORDS[COMP_CWORD-2]}; fi
  [ "$COMP_CWORD" = 1 ] && words=%[2]s
  case "${COMP_WORDS[1]}:$prev:$cur" in
%[3]s  esac
  COMPREPLY=($(compgen -W "$words" -- "$cur"))
}
complete -o default -F _%[1]s %[1]s
`, app.Name, quote(commandNames(app)), strings.Join(cases, ""))
}

// Zsh returns the script for zsh. It can be sourced, or installed in $fpath.
func Zsh(app *kong.Application) string {
	var commands, cases []string
	brackets := strings.NewReplacer("[", `\[`, "]", `\]`, ":", `\:`)
	for _, command := range app.Children {
		commands = append(commands, quote(command.Name+":"+summary(command.Help)))
		var specs []string
		for _, f := range flagsOf(app, command) {
			equals, value := "=", ":value:_files"
			switch {
			case f.IsBool():
				equals, value = "", ""
			case f.Enum != "":
				value = ":value:(" + choices(f.Value) + ")"
			}
			specs = append(specs,
				quote("*--"+f.Name+equals+"["+brackets.Replace(summary(f.Help))+"]"+value))
		}
		if first := firstArgument(app, command); first != "" {
			specs = append(specs, quote("1:argument:("+first+")"))
		}
		cases = append(cases, "    "+command.Name+") _arguments \\\n      "+
			strings.Join(append(specs, "'*:file:_files'"), " \\\n      ")+" ;;")
	}
	return fmt.Sprintf(`#compdef %[1]s
_%[1]s() {
  local -a commands=(
    %[2]s
  )
  if (( CURRENT == 2 )); then
    _describe command commands
    return
  fi
  shift words
  (( CURRENT-- ))
  case $words[1] in
%[3]s
  esac
}
if [[ $funcstack[1] == _%[1]s ]]; then _%[1]s "$@"; else compdef _%[1]s %[1]s; fi
`, app.Name, strings.Join(commands, "\n    "), strings.Join(cases, "\n"))
}

// Fish returns the script for fish.
func Fish(app *kong.Application) string {
	lines := []string{"# fish completion for " + app.Name}
	add := func(condition, rest string) {
		lines = append(lines, "complete -c "+app.Name+" -n "+quote(condition)+" "+rest)
	}
	for _, command := range app.Children {
		add("__fish_use_subcommand", "-f -a "+command.Name+" -d "+quote(summary(command.Help)))
		// Not __fish_seen_subcommand_from: "connector start" would get the flags of "start".
		inCommand := "contains -- " + command.Name + " (commandline -opc)[2]"
		for _, f := range flagsOf(app, command) {
			rest := "-l " + f.Name + " -d " + quote(summary(f.Help))
			switch {
			case f.Enum != "":
				rest += " -x -a " + quote(choices(f.Value))
			case !f.IsBool():
				rest += " -r"
			}
			add(inCommand, rest)
		}
		if first := firstArgument(app, command); first != "" {
			add(inCommand+"; and test (count (commandline -opc)) = 2", "-f -a "+quote(first))
		}
	}
	return strings.Join(lines, "\n") + "\n"
}
