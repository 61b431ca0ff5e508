package control

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"

	"github.com/Microsoft/go-winio"
	"golang.org/x/sys/windows"

	"hopwire/internal/base/platform"
	"hopwire/internal/domain/message"
)

// On Windows the control channel is a named pipe, because its access list is set when it is
// created, and covers every connection. The pipe has a random name. The file at the socket's path
// holds that name, so brokers are found as they are on Unix.

// socketType is the type of the file at a socket's path: a regular file.
const socketType os.FileMode = 0

// serviceRegistry is the registry of brokers that run as a service.
var serviceRegistry = filepath.Join(cmp.Or(os.Getenv("ProgramData"), `C:\ProgramData`),
	"hopwire-run")

// UseServiceRegistry makes this process register its brokers where an administrator's commands look
// for services, unless the environment names another place.
func UseServiceRegistry() error {
	return os.Setenv(RegistryVariable, cmp.Or(os.Getenv(RegistryVariable), serviceRegistry))
}

// These complete error messages.
const (
	tempVariable = "TMP"
	privateRule  = "a directory that only this user and administrators can use"
	superuser    = "an administrator"
)

// maxSocketPath is the longest path that every Windows function accepts.
const maxSocketPath = windows.MAX_PATH - 1

const (
	pipePrefix      = `\\.\pipe\hopwire-`
	pipeBufferBytes = 64 << 10
)

// pipeName matches the names that listenAt chooses. No other path is ever opened.
var pipeName = regexp.MustCompile(`^` + regexp.QuoteMeta(pipePrefix) + `[A-Z2-7]+$`)

// listenAt creates a pipe that only this user and administrators on this machine can use. Closing
// the listener leaves the file in place.
func listenAt(socket string) (net.Listener, error) {
	l, err := listenPipe(socket)
	if err != nil {
		return nil, message.Errorf(message.Unavailable, "cannot open the control pipe of %s: %w", socket,
			err)
	}
	return l, nil
}

func listenPipe(socket string) (net.Listener, error) {
	access, err := platform.PrivateAccess()
	if err != nil {
		return nil, err
	}
	name := pipePrefix + rand.Text()
	l, err := winio.ListenPipe(name, &winio.PipeConfig{SecurityDescriptor: access,
		InputBufferSize: pipeBufferBytes, OutputBufferSize: pipeBufferBytes})
	if err != nil {
		return nil, err
	}
	f, err := platform.CreatePrivate(socket)
	if err == nil {
		_, err = f.WriteString(name)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// dialAt connects anonymously, so the listening process cannot act as this user.
func dialAt(ctx context.Context, socket string) (net.Conn, error) {
	name, err := os.ReadFile(socket)
	if err != nil {
		return nil, err
	}
	if !pipeName.Match(name) {
		return nil, fmt.Errorf("%s does not name a control pipe: %w", socket, os.ErrNotExist)
	}
	conn, err := winio.DialPipeContext(ctx, string(name))
	if err != nil {
		return nil, err
	}
	if err := checkPipeOwner(conn, socket); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// checkPipeOwner refuses a pipe that another user has created under the name of a killed broker's.
func checkPipeOwner(conn net.Conn, socket string) error {
	const wanted = windows.OWNER_SECURITY_INFORMATION
	pipe, err := windows.GetSecurityInfo(handleOf(conn), windows.SE_KERNEL_OBJECT, wanted)
	if err != nil {
		return err
	}
	server, _, err := pipe.Owner()
	if err != nil || platform.IsTrusted(server) {
		return err
	}
	file, err := windows.GetNamedSecurityInfo(socket, windows.SE_FILE_OBJECT, wanted)
	if err != nil {
		return err
	}
	owner, _, err := file.Owner()
	if err == nil && (server == nil || owner == nil || !server.Equals(owner)) {
		return fmt.Errorf("the pipe that %s names belongs to another user", socket)
	}
	return err
}

func handleOf(conn net.Conn) windows.Handle {
	if pipe, ok := conn.(interface{ Fd() uintptr }); ok {
		return windows.Handle(pipe.Fd())
	}
	return windows.InvalidHandle
}

// operator names the process at the other end of a connection, or returns "".
func operator(conn net.Conn) string {
	var pid uint32
	if windows.GetNamedPipeClientProcessId(handleOf(conn), &pid) != nil {
		return ""
	}
	return fmt.Sprintf("pid %d", pid)
}
