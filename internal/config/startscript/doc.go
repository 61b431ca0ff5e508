// Package startscript works out what ActiveMQ's start script, bin/activemq, gives to Java: the
// options, the directories and the exported variables.
//
// The script takes them from the environment and from an env file, such as bin/setenv, which is a
// shell script. Read finds that file (file.go), follows its assignments and conditions without
// running any command (shell.go, condition.go), and splits the resulting variables into options
// (options.go). A value that depends on a command is unknown, and is reported as such. Debian's
// package has two scripts, which choose other directories (debian.go).
package startscript
