package docs

import (
	"fmt"
	"path/filepath"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
)

// rpmScript is packageScript for an RPM. The hosts have no RPM of a shell, so it provides that too.
const rpmScript = `tree=/mnt/rpm-$1
mkdir -p $tree
cat > $tree/spec <<END
Name: hopwire
Version: $1
Release: 1
Summary: test
License: test
BuildArch: noarch
AutoReqProv: no
Provides: /bin/sh
%description
test
%install
mkdir -p %{buildroot}/usr/bin %{buildroot}/usr/lib/systemd/system %{buildroot}/etc/hopwire
cp "$(realpath "$4")/hopwire.service" %{buildroot}/usr/lib/systemd/system
ln -s $2 %{buildroot}/usr/bin/hopwire
%pre
$(cat "$4/rpm/pre")
%post
$(cat "$4/rpm/post")
%files
/usr/bin/hopwire
/usr/lib/systemd/system/hopwire.service
%dir %attr(0750,root,hopwire) /etc/hopwire
END
rpmbuild -bb --quiet --define "_topdir $tree" --define "_tmppath $tree" $tree/spec
cp $tree/RPMS/noarch/*.rpm "$3/$1.rpm"`

func TestAnRPMIsDowngradedAndTakenBackIfItsBrokerFails(t *testing.T) {
	need.Soak(t)
	need.PackageTool(t, "rpmbuild")
	old := released.Binary(t)
	o, entered := newOperator(t, "--mesh")
	if !entered {
		return
	}
	o.shell(fmt.Sprintf(`install -D %q /mnt/old/hopwire; /mnt/old/hopwire init --hosts mq1 prod
		printf '#!/bin/sh\n[ "$1" != start ] && exec /mnt/bin/hopwire "$@"\n' > /mnt/old/broken
		chmod +x /mnt/old/broken
		ssh mq1 "echo '%%_dbpath /var/lib/rpm' | sudo install -D /dev/stdin /etc/rpm/macros"`, old))
	for version, executable := range map[string]string{released.Version: "/mnt/old/hopwire",
		server.Version: "/mnt/bin/hopwire", "9.0.0": "/mnt/old/broken"} {
		runScript(t, rpmScript, version, executable, o.dir, filepath.Join(root, "packaging"))
	}
	const status = "ssh mq1 sudo hopwire status"
	o.shell("hopwire deploy --package " + server.Version + ".rpm prod")
	o.shell(asApplication + "hopwire send ledger kept")
	o.prints("hopwire deploy --package "+released.Version+".rpm prod;"+status,
		"1 restarted.*broker mq1  "+released.Version)
	o.prints("hopwire deploy --rollback prod;"+status, "1 restarted.*broker mq1  "+server.Version)
	o.prints("! hopwire deploy --package 9.0.0.rpm prod", "the previous files are back on mq1")
	o.prints("ssh mq1 sudo rpm -q hopwire;"+status,
		"hopwire-"+server.Version+".*broker mq1  "+server.Version)
	o.prints(asApplication+"hopwire consumer ledger --messageCount 1", "kept")
}
