package operate

import (
	"context"

	"hopwire/internal/manage"
)

// Access has the queries about a broker's settings and users. No answer contains a secret.
type Access interface {
	// DestinationSettings returns the policy and the permissions that apply to a queue or topic.
	DestinationSettings(ctx context.Context, name string) (*DestinationSettings, error)
	// PermissionStamp returns a text that changes when the permissions of the request's login do.
	PermissionStamp(ctx context.Context) (string, error)
	// Users lists who can log in. A read-only operator is refused.
	Users(ctx context.Context) (*Users, error)
}

// DestinationSettings are the parts of the configuration that apply to one destination.
type DestinationSettings struct {
	Broker      string `json:"broker"`
	Destination string `json:"destination"`
	// PolicySource is the position of the policyEntry that applies, or "" if none does. PolicyFor is
	// the pattern of that entry, or "" for the default entry.
	PolicySource string `json:"policySource,omitempty"`
	PolicyFor    string `json:"policyFor,omitempty"`
	// Policy has the values that are in force, including the defaults.
	Policy      manage.List[PolicySetting] `json:"policy"`
	Permissions Permissions                `json:"permissions"`
}

// PolicySetting is an attribute or a property of a policyEntry.
type PolicySetting struct {
	Name      string `json:"name"`
	Value     string `json:"value"` // for a reader: sizes and times have units
	IsDefault bool   `json:"isDefault"`
	Meaning   string `json:"meaning"`
}

// Permissions lists the groups that may use a destination. "*" stands for any group.
type Permissions struct {
	// Unrestricted means that every client that can connect has all three permissions.
	Unrestricted bool `json:"unrestricted"`
	// Remark says why the destination is Unrestricted, or why the lists do not apply.
	Remark string              `json:"remark,omitempty"`
	Read   manage.List[string] `json:"read"`  // consume and browse
	Write  manage.List[string] `json:"write"` // send
	Admin  manage.List[string] `json:"admin"` // create and delete
}

// Users are the users of a broker's clients and of its HTTP port.
type Users struct {
	Broker  string
	Sources []UserSource
	Items   []User // by name
}

// The values of UserSource.For and User.For.
const (
	ForClients = "clients"
	ForHTTP    = "http"
)

// UserSource is a plugin, a login module or a file that admits users.
type UserSource struct {
	For  string `json:"for" enum:"clients,http"`
	Name string `json:"name"`
	// Users counts the listed users. Unlisted says why the source admits others too, or is "".
	Users    int    `json:"users"`
	Unlisted string `json:"unlisted,omitempty"`
}

// User is a name that can log in.
type User struct {
	Name   string              `json:"name"`
	For    string              `json:"for" enum:"clients,http"`
	Source string              `json:"source"` // the Name of its UserSource
	Groups manage.List[string] `json:"groups"`
	// HTTPRole is what the groups allow on the HTTP port. It is "" for a client's user.
	HTTPRole string `json:"httpRole,omitempty" enum:"admin,operator,readOnly,monitor,none"`
}

// The values of User.HTTPRole.
const (
	HTTPAdmin    = "admin"
	HTTPOperator = "operator"
	HTTPReadOnly = "readOnly"
	HTTPMonitor  = "monitor"
	HTTPNone     = "none"
)
