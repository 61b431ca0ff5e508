package manage

// Group is one member's view of the brokers that keep a replicated store.
type Group struct {
	Address string `json:"address"`          // of this member
	Role    string `json:"role"`             // of this member; "" if it is not in Members
	Master  string `json:"master,omitempty"` // its address; "" if this member knows of none
	Term    int64  `json:"term"`             // rises with each election
	// SpareVoters is how many more voters can fail before the majority is lost. It is negative if the
	// majority is lost.
	SpareVoters int  `json:"spareVoters"`
	Full        bool `json:"full,omitempty"` // no majority has free disk space
	// Problem is a word for why nothing is confirmed, or why this member takes no part, such as
	// "no-majority". Advice has it in words. Both are empty on a working master and its slaves.
	Problem string       `json:"problem,omitempty"`
	Advice  *Advice      `json:"advice,omitempty"`
	Members List[Member] `json:"members"`
	Links   []MemberLink `json:"links,omitempty"` // only those with a fault

	Switching bool `json:"switching,omitempty"` // the votes are moving to the other site
	// OtherMaster is the master of another group that shares a member's address with this one.
	OtherMaster string `json:"otherMaster,omitempty"`
	// BestCopy is the member on which a recovery would found a new group. NoRecovery says why there is
	// none. Both are empty while the group has a master.
	BestCopy   string `json:"bestCopy,omitempty"`
	NoRecovery string `json:"noRecovery,omitempty"`
}

// Member is a broker of a Group.
type Member struct {
	Address   string `json:"address"`
	Role      string `json:"role"`
	Condition string `json:"condition"`
	Lag       int64  `json:"lag"`                // the committed writes that it is known to lack
	SilentMs  int64  `json:"silentMs,omitempty"` // since it was last heard, if it ever was
	Version   string `json:"version,omitempty"`  // of Hopwire, if it was ever heard
	Error     string `json:"error,omitempty"`    // why no connection to it can be made
	// SlowWriteMs is how long a write to its disk takes, if that is slow.
	SlowWriteMs int64 `json:"slowWriteMs,omitempty"`
	// Stuck is "writing" or "reading" if that work of its disk has stalled or keeps failing.
	// StuckError is the last error of work that keeps failing.
	Stuck      string `json:"stuck,omitempty"`
	StuckError string `json:"stuckError,omitempty"`
	// BehindMs is the time since it was last known to have all confirmed writes, if that is known.
	BehindMs *int64 `json:"behindMs,omitempty"`
	// Superseded means that it has the store of the group from which this one was recovered.
	Superseded bool `json:"superseded,omitempty"`

	// The rest is what a takeover needs. It is empty for a member that cannot be reached.
	InvalidFile bool `json:"invalidFile,omitempty"`
	// ClosedPort means that it relays clients, and cannot open one of its transport connectors.
	ClosedPort bool `json:"closedPort,omitempty"`
	// CertificateExpiresInMs is negative once its certificate has expired, and nil without one.
	CertificateExpiresInMs *int64 `json:"certificateExpiresInMs,omitempty"`
	// Differs names the settings that are not the master's, between commas: "users,rights".
	Differs string `json:"differs,omitempty"`
	// UnreachedPeers names the peers of bridges that another member reaches and this one does not,
	// between spaces. Each name is the peer's addresses, between commas.
	UnreachedPeers string `json:"unreachedPeers,omitempty"`
	// Deployment is what hopwire deploy has last installed on its host, if anything.
	Deployment *Deployment `json:"deployment,omitempty"`
}

// MemberLink is a link between two members that has a fault.
type MemberLink struct {
	Member      string `json:"member"`
	Other       string `json:"other"`
	Fault       string `json:"fault"`
	LossPercent int    `json:"lossPercent,omitempty"` // for LinkLossy
	Breaks      int    `json:"breaks,omitempty"`      // for LinkFlapping
}

// The values of MemberLink.Fault.
const (
	LinkNoLargePackets = "no-large-packets"
	LinkCut            = "cut"
	LinkLossy          = "lossy"
	LinkFlapping       = "flapping"
)

// HasExpired reports whether the member's certificate has.
func (m *Member) HasExpired() bool {
	return m.CertificateExpiresInMs != nil && *m.CertificateExpiresInMs < 0
}

// IsReady reports whether the member has its copy, and would serve as the master does.
func (m *Member) IsReady() bool {
	hasFlaw := m.InvalidFile || m.ClosedPort || m.HasExpired() || m.Differs != ""
	return m.Condition == MemberOK && !hasFlaw && m.Stuck == "" && m.UnreachedPeers == ""
}

// The values of Member.Role.
const (
	RoleMaster  = "master"
	RoleSlave   = "slave"
	RoleLearner = "learner" // it never votes
	RoleJoining = "joining" // it votes when it has caught up
)

// The values of Member.Condition.
const (
	MemberOK          = "ok"
	MemberUnreachable = "unreachable"
	MemberCopying     = "copying"
	MemberFull        = "full"
	MemberDamaged     = "damaged"
	MemberOtherData   = "other-data"
)
