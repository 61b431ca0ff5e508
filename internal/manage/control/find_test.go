package control

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// serveIn runs the control socket of a broker named b whose data is in folder.
func serveIn(t *testing.T, folder string) {
	t.Helper()
	server, l, err := Listen("b", folder, &subject{})
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Close(context.Background())
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
}

// expectB checks that list contains only broker b, and that b answers.
func expectB(t *testing.T, list []*Client, err error) {
	t.Helper()
	if err != nil || len(list) != 1 || list[0].Name != "b" {
		t.Fatalf("found %v, %v; want b", list, err)
	}
	if _, err := list[0].Status(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestABrokerIsFoundAfterTheTemporaryDirectoryWasCleaned(t *testing.T) {
	for name, folder := range map[string]string{"with a store": t.TempDir(), "without": ""} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("TMPDIR", need.ShortDir(t))
			serveIn(t, folder)
			if err := os.RemoveAll(RegistryDir()); err != nil {
				t.Fatal(err)
			}
			wait.For(t, wait.Timeout, "back in the registry", func() (string, bool) {
				list := running(t)
				return fmt.Sprint(list), len(list) == 1
			})
			expectB(t, running(t), nil)
		})
	}
}

func TestABrokerIsFoundInADeepWorkingDirectory(t *testing.T) {
	deep := filepath.Join(t.TempDir(), strings.Repeat("d", 150))
	if err := os.Mkdir(deep, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", need.ShortDir(t))
	t.Chdir(deep)
	serveIn(t, "data/pair/b/KahaDB")
	t.Chdir("/")
	expectB(t, running(t), nil)
	list, err := InDirectory(t.Context(), deep)
	expectB(t, list, err)
	if left, _ := os.ReadDir(os.TempDir()); len(left) != 1 {
		t.Errorf("the temporary directory holds %v, want only the registry", left)
	}
}

func TestABrokerIsFoundByItsDataDirectoryWithoutTheRegistry(t *testing.T) {
	base := filepath.Join(need.ShortDir(t), "a[1]")
	t.Setenv("TMPDIR", need.ShortDir(t))
	serveIn(t, filepath.Join(base, "data/b/KahaDB"))
	t.Setenv("TMPDIR", need.ShortDir(t))
	socketAt(t, filepath.Join(base, "data", socketName), false) // left by a killed broker
	if err := os.Symlink("data/b", filepath.Join(base, "link")); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"", "data", "data/b", "data/b/KahaDB"} {
		list, err := InDirectory(t.Context(), filepath.Join(base, dir))
		expectB(t, list, err)
	}
}

// useServiceRegistry serves broker b as the packaged service does, then resets the environment to
// that of a login shell.
func useServiceRegistry(t *testing.T) {
	t.Helper()
	old := serviceRegistry
	serviceRegistry = need.ShortDir(t)
	t.Cleanup(func() { serviceRegistry = old })
	t.Setenv(RegistryVariable, serviceRegistry)
	serveIn(t, "")
	t.Setenv(RegistryVariable, "")
}

func TestTheServiceIsIncludedUnlessTheEnvironmentNamesAnotherRegistry(t *testing.T) {
	useServiceRegistry(t)
	for tmp, want := range map[string]bool{"": true, need.ShortDir(t): false} {
		t.Setenv("TMPDIR", tmp)
		if got := seesService(); got != want {
			t.Errorf("with TMPDIR=%q the service is included: %v, want %v", tmp, got, want)
		}
		if !want && len(running(t)) > 0 {
			t.Errorf("with TMPDIR=%q it finds %v", tmp, running(t))
		}
	}
	list, err := registered(t.Context(), serviceRegistry)
	expectB(t, list, err)
}

func TestRootUsesAnotherUsersEntryOnlyIfThatUserServesTheSocket(t *testing.T) {
	need.Root(t)
	need.Linux(t)
	dir := need.ShortDir(t)
	socket := filepath.Join(need.ShortDir(t), "roots.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for name, path := range map[string]string{"x.1": socket, "stale.2": dir + "/none.sock"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(path), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chown(dir, 7, -1); err != nil {
		t.Fatal(err)
	}
	t.Setenv(RegistryVariable, dir)
	list := running(t)
	if len(list) != 1 {
		t.Fatalf("found %v, want x", list)
	}
	if _, err := list[0].Ping(t.Context()); err == nil ||
		!strings.Contains(err.Error(), "is served by user 0, not by user 7") {
		t.Errorf("the error is %v", err)
	}
	if left, _ := os.ReadDir(dir); len(left) != 2 {
		t.Errorf("root changed another user's registry to %v", left)
	}
}
