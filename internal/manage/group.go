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
}

// Member is a broker of a Group.
type Member struct {
	Address   string `json:"address"`
	Role      string `json:"role"`
	Condition string `json:"condition"`
	Lag       int64  `json:"lag"`                // the committed writes that it lacks
	SilentMs  int64  `json:"silentMs,omitempty"` // since it was last heard, if it ever was
	Version   string `json:"version,omitempty"`  // of Hopwire, if it was ever heard
	Error     string `json:"error,omitempty"`    // why no connection to it can be made
	// SlowWriteMs is how long a write to its disk takes, if that is slow.
	SlowWriteMs int64 `json:"slowWriteMs,omitempty"`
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
