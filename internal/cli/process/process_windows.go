package process

import (
	"context"
	"os"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"
)

// Run calls main, as a service if the service manager has started the process, and returns its exit
// code.
func Run(main Main) int {
	if is, err := svc.IsWindowsService(); is && err == nil {
		return runService(main)
	}
	defer enableEscapes(os.Stdout)()
	defer enableEscapes(os.Stderr)()
	return main(context.Background(), os.Stdin, os.Stdout, os.Stderr)
}

// enableEscapes makes a console interpret the escape sequences of colours and progress lines.
func enableEscapes(f *os.File) (restore func()) {
	console := windows.Handle(f.Fd())
	var mode uint32
	if windows.GetConsoleMode(console, &mode) != nil { // a file or a pipe
		return func() {}
	}
	if windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) != nil {
		_ = os.Setenv("TERM", "dumb") // the commands then print plain lines
	}
	return func() { _ = windows.SetConsoleMode(console, mode) }
}
