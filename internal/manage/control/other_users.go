package control

import (
	"context"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/base/platform"
)

// Other is a broker that another user runs on this machine, or stands for all of that user's
// brokers if their registry is not readable.
type Other struct {
	UID  int
	Name string // "" if the registry is not readable
	PID  int
}

// Others returns the brokers in other users' registries. It does not contact them, and trusts an
// entry only as far as checking that its process exists.
func Others(ctx context.Context) []Other {
	if ctx.Value(registryKey{}) != nil {
		return nil
	}
	out := others(os.TempDir(), os.Getuid())
	owner, ok := accessible(serviceRegistry)
	if !ok && owner != anyUser && seesService() && !slices.Contains(out, Other{UID: owner}) {
		out = append(out, Other{UID: owner})
	}
	return out
}

func others(dir string, self int) (out []Other) {
	lists, err := filepath.Glob(filepath.Join(dir, "hopwire-*"))
	if err != nil {
		return nil // the pattern is valid
	}
	for _, list := range lists {
		uid, err := strconv.Atoi(strings.TrimPrefix(filepath.Base(list), "hopwire-"))
		info, no := os.Lstat(list)
		if err != nil || no != nil || uid == self || !info.IsDir() {
			continue
		}
		if platform.OwnerID(info) != uid {
			continue
		}
		entries, err := os.ReadDir(list)
		if err != nil {
			out = append(out, Other{UID: uid})
			continue
		}
		for _, e := range entries {
			pid, is := pidOf(e)
			if !is || platform.ProcessGone(pid) {
				continue
			}
			name, _ := url.PathUnescape(strings.TrimSuffix(e.Name(), filepath.Ext(e.Name())))
			out = append(out, Other{uid, name, pid})
		}
	}
	return out
}
