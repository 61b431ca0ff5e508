package guard

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

const stampBytes = 8

// PermissionStamp implements operate.Access. A reload that does not concern the operator leaves the
// stamp as it is.
func (g guard) PermissionStamp(ctx context.Context) (string, error) {
	limits := manage.LimitsOf(ctx)
	if limits == nil {
		return g.Operations.PermissionStamp(ctx)
	}
	sum := sha256.New()
	fmt.Fprintln(sum, limits.Acts, limits.Blind)
	if m := g.broker.AuthorizationMap(); m != nil && !limits.Blind {
		for _, perm := range []access.Permission{access.Read, access.Write, access.Admin} {
			granted := slices.Values(m.Granted(limits.Principal(), perm))
			fmt.Fprintf(sum, "%q\n", slices.SortedFunc(granted, message.Destination.Compare))
		}
	}
	return hex.EncodeToString(sum.Sum(nil)[:stampBytes]), nil
}
