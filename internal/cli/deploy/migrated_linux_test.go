package deploy

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"hopwire/test/kit/sandbox"
)

// prepareHost gives the sandbox private directories. The user daemon stands for the service's user,
// and owns /mnt/conf.
const prepareHost = `for dir in /mnt /var/lib /run; do mount -t tmpfs -o mode=755 none $dir; done
mkdir -m 755 /mnt/bin /mnt/conf /mnt/conf/keys
cd /mnt/conf
for name in activemq.xml kept removed keys/key; do echo "old $name" >$name; done
ln -s /mnt/private linked
chown -hR daemon .
echo root-secret | tee /mnt/private keys/root-only >root-only
program() { printf '#!/bin/sh\n%s\n' "$2" >"/mnt/bin/$1"; chmod 755 "/mnt/bin/$1"; }
`

// enterHost repeats the test in a sandbox, and reports whether this is that repetition.
func enterHost(t *testing.T) bool {
	_, entered := sandbox.Entered(t)
	if !entered {
		t.Parallel()
		sandbox.Repeat(t, "")
	}
	return entered
}

// runOnHost runs some commands after the functions of a migrated host, on fresh directories.
func runOnHost(t *testing.T, commands string) (output string, err error) {
	cmd := exec.CommandContext(t.Context(), "sh")
	cmd.Env = append(os.Environ(), "PATH=/mnt/bin:/usr/sbin:/usr/bin:/sbin:/bin")
	cmd.Stdin = strings.NewReader(hostFunctions + migratedFunctions + prepareHost +
		"use_service daemon ''; use_directory /mnt/conf\n" + commands)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// checkWith returns the commands that check a new activemq.xml, and the removal of a file.
func checkWith(check string) string {
	var s script
	s.call("begin_files")
	s.send([]byte("new activemq.xml\n"), "receive_file", "activemq.xml")
	s.send([]byte(check), "check_service", "removed")
	return s.String()
}

func TestTheCheckSeesOnlyWhatTheServicesUserCanCopy(t *testing.T) {
	if !enterHost(t) {
		return
	}
	out, err := runOnHost(t, "program hopwire ''\n"+checkWith(`cd /mnt/conf
		echo '  store ' $(id -un) $(find . ! -type d | sort) $(cat activemq.xml keys/key)`)+
		"cat activemq.xml removed; ls /var/lib/hopwire-deploy")
	r, _ := parseReports([]byte(out))
	const want = "daemon ./activemq.xml ./kept ./keys/key ./linked new activemq.xml old keys/key"
	if err != nil || r.text("store") != want {
		t.Errorf("the check has seen %q, want %q: %v: %s", r.text("store"), want, err, out)
	}
	if !strings.HasSuffix(out, "old activemq.xml\nold removed\nstage\n") {
		t.Errorf("the check has changed the directory, or left its copy behind: %s", out)
	}
}

func TestAHostWithoutMountNamespacesIsNotSaidToRefuseTheFiles(t *testing.T) {
	if !enterHost(t) {
		return
	}
	out, err := runOnHost(t, "program unshare 'echo not permitted >&2; exit 1'\n"+checkWith("true"))
	const want = "the files cannot be checked without a mount namespace (not permitted); manage"
	if err == nil || !strings.HasPrefix(out, want) {
		t.Errorf("%v: %s, want %s", err, out, want)
	}
}

// An RPM lists no directory /usr or /usr/bin, so these get the mode of root's umask.
func TestTheServicesUserCanRunTheProgramOfAnUnpackedRPM(t *testing.T) {
	if !enterHost(t) {
		return
	}
	out, err := runOnHost(t, `program hopwire 'echo "  store  of the new version"'
		program rpm2archive 'tar -cz -C /mnt --transform s,^,usr/, bin/hopwire'
		package=/dev/null
		unpack rpm
		rm /mnt/bin/hopwire
		`+checkWith(`exec "$1"`))
	if r, _ := parseReports([]byte(out)); err != nil || r.text("store") != "of the new version" {
		t.Errorf("the package's program has not checked the files: %v: %s", err, out)
	}
}

func TestEachServiceOfActiveMQIsFound(t *testing.T) {
	if !enterHost(t) {
		return
	}
	const enable = "install -D /dev/null /run/systemd/system/a.target.wants/activemq@b.service\n"
	for _, c := range []struct{ before, systemctl, want string }{
		{"", `"is-enabled activemq") echo disabled`, ""},
		{"", `"is-enabled activemq") echo enabled`, "activemq is enabled"},
		{"", `"is-active activemq") echo activating`, "activemq runs"},
		{enable, `"is-enabled activemq@b.service") echo enabled`, "activemq@b.service is enabled"},
		{"", `list-units*) echo activemq@c.service loaded ;; "is-active activemq@c"*) echo active`,
			"activemq@c.service runs"},
	} {
		out, err := runOnHost(t, c.before+`program systemctl 'case "$*" in `+c.systemctl+
			" ;; esac'; report_unit")
		if r, _ := parseReports([]byte(out)); err != nil || r.text("activemq") != c.want {
			t.Errorf("with %s, the report is %q, want %q: %v", c.systemctl, r.text("activemq"), c.want, err)
		}
	}
}
