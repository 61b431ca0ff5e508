package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hopwire/internal/config/finding"
	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// DefaultCompat is the compatibility level without --compat: ActiveMQ 5.17.
const DefaultCompat = 5

// Options control how a file is read. The zero value uses the disk and the process environment.
type Options struct {
	// Compat is the ActiveMQ line whose defaults apply, 5 or 6; default 0, which is 5 and warns
	// about settings that only newer versions have.
	Compat int
	// Defines are -Dname=value definitions.
	Defines map[string]string
	// OneHop makes a network connector without a TTL reach its neighbour only, as in ActiveMQ.
	OneHop bool
	// Clients says which brokers a client may use; default the variable HOPWIRE_CLIENTS.
	Clients Clients
	// HasLogin says that the caller adds a login, which every client then needs.
	HasLogin bool
	// WebRealm names a realm of login.config for Config.WebRealm; "" for none.
	WebRealm string
	// LookupEnv finds environment variables; default os.LookupEnv.
	LookupEnv func(name string) (string, bool)
	// ReadFile reads the file and its property files. The default reads regular files and pipes of up
	// to 4 MiB.
	ReadFile func(path string) ([]byte, error)
	// RemotePath is the path of the original, if the file is a copy from another machine. ActiveMQ's
	// directories are then those of that machine, and ReadFile also reads the env file. Only
	// ${activemq.conf} is the directory of the copy.
	RemotePath string

	guess     string // ${activemq.base} if it had to be guessed; otherwise ""
	installed bool   // the file is on the disk, where it may belong to an installation of ActiveMQ
	root      string // see startscript.Installation
	former    bool   // the directories are chosen as up to 0.4.0; see inspectAsFormerly
	moved     bool   // they may differ from those
}

func (o *Options) withDefaults() *Options {
	c := *o
	if c.LookupEnv == nil {
		c.LookupEnv = os.LookupEnv
	}
	if c.ReadFile == nil {
		c.ReadFile = spring.ReadFile
	}
	return &c
}

// paths returns the directories that ActiveMQ's scripts define. activemq.conf is the file's
// directory. activemq.base and activemq.home are its parent if it is called conf, and otherwise the
// same directory. activemq.data is in base. Definitions and the variables ACTIVEMQ_CONF, _BASE,
// _HOME and _DATA override these.
func (o *Options) paths(file string) map[string]string {
	conf := filepath.Dir(cmp.Or(o.RemotePath, file))
	if abs, err := filepath.Abs(conf); err == nil {
		conf = abs
	}
	conf = cmp.Or(o.given("activemq.conf"), conf)
	base := conf
	if filepath.Base(conf) == "conf" {
		base = filepath.Dir(conf)
	}
	if given := o.given("activemq.base"); given != "" {
		base = given
	} else if base == conf {
		o.guess = base
	}
	directories := o.below(base)
	directories["activemq.conf"] = conf
	return directories
}

// Config is the content of one configuration file.
type Config struct {
	File        string
	EnvFile     string // the env file of ActiveMQ's start script that was read, or ""
	Compat      int    // 5 or 6
	CompatGiven bool   // false if Compat is the default
	Brokers     []*Broker
	Web         *Web  // nil if the file has no web server that can be served
	WebRealm    *JAAS // nil without Options.WebRealm
	JMX         JMX
	// JolokiaPolicy is the path of jolokia-access.xml, which need not exist.
	JolokiaPolicy string
	// UsesRareEncoding is as in spring.Document.
	UsesRareEncoding bool
	Notices          []Notice // in file order
	// GuessedBase is set if the file uses ${activemq.base} and its value was guessed from a directory
	// that is not called conf.
	GuessedBase string
	// Unused lists the names in Options.Defines that no placeholder uses, sorted.
	Unused []string

	foundFiles []string // key stores and the like that exist; they are opened later
}

// Broker returns the broker to run: the one whose bean is called broker, else the first.
func (c *Config) Broker() *Broker {
	for _, b := range c.Brokers {
		if b.BeanID == "broker" {
			return b
		}
	}
	return c.Brokers[0]
}

// Refusals returns the notices that keep a broker from starting, given the two ignore options.
func (c *Config) Refusals(ignoreSecurity, ignoreUnknownPlugins bool) []Notice {
	var out []Notice
	for _, n := range c.Notices {
		if n.Kind == Restricting && !ignoreSecurity ||
			n.Kind == UnknownPlugin && !ignoreUnknownPlugins {
			out = append(out, n)
		}
	}
	return out
}

// CompatDefaults returns a line for each default that differs between the compatibility levels,
// with the value at the given one.
func CompatDefaults(compat int) []string {
	var out []string
	for _, e := range schema.Elements() {
		for i := range e.Attributes {
			if a := &e.Attributes[i]; a.Default6 != "" {
				out = append(out, fmt.Sprintf("%s on <%s>: %s", a.Name, e.Name, a.DefaultAt(compat)))
			}
		}
	}
	return out
}

// Broker is one broker. Fields are named after the attributes of <broker>, see package schema.
type Broker struct {
	Pos                        Pos
	BeanID                     string // the id attribute
	Name                       string
	ID                         string // if empty, an id is generated once and stored
	Persistence                Persistence
	DeleteAllMessagesOnStartup bool
	AmazonMQ                   bool // the file has Amazon MQ's form, so Hopwire chose the listeners

	AdvisorySupport        bool
	OfflineDurableTimeout  time.Duration // negative: never
	OfflineDurableCheck    time.Duration
	RejectDurableConsumers bool
	FollowDurable          time.Duration // followDurableTimeout; 0 if subscriptions do not follow
	RoamingClients         bool          // clients may use any broker of the network
	HasRoamingAttribute    bool          // the file sets roamingClients, to either value
	Clients                Clients       // no file sets it; an attribute may have overruled it
	LeaveOnDiskStall       bool          // it closes its clients and links while its disk is stuck
	StopGracePeriod        time.Duration // 0 for the core's default
	LastRun                bool          // no file sets it: the broker hands its messages over
	PeerGroups             []string      // nil lets every user be a peer
	PopulateUserID         bool          // populateJMSXUserID
	MaxDuplicateIDs        int           // 0 is the default
	MaxUncommitted         int           // sends per transaction; 0 is no limit
	CommitWithoutFailed    bool
	MaxOpenTransactions    *int // nil is no limit
	MaxOpenLocal           *int // maxOpenLocalTransactionsPerConnection; nil is no limit
	ScopeXAByUser          bool
	TakeoverByAnyUser      bool // connectionTakeoverSameUserOnly is false
	MakeTempsOnSend        bool // allowTempAutoCreationOnSend
	AnonymousAdvisories    bool // anonymousProducerAdvisorySupport
	MonitorSplits          bool // monitorConnectionSplits
	GuardTemps             bool // forbid consuming another connection's temporary destination

	PurgePeriod       time.Duration // schedulePeriodForDestinationPurge; 0 is never
	MaxPurgedPerSweep int           // maxPurgedDestinationsPerSweep; 0 is no limit

	Usage        Usage
	Policy       policy.Map
	Destinations []message.Destination // created at start
	Transports   []*Transport
	Virtual      policy.Virtual
	Networks     []*Network
	Unserved     []UnservedNetwork // network connectors that never connect
	Auth         *SimpleAuth       // simpleAuthenticationPlugin; nil without
	Statistics   bool              // statisticsBrokerPlugin

	Scheduler    *policy.Scheduler    // nil with schedulerSupport="false"
	TimeStamping *policy.TimeStamping // timeStampingBrokerPlugin; nil without
	Plugins      policy.Plugins

	// JAAS is set in place of Auth if the authentication plugin is one of JAAS.
	JAAS *JAAS
	// Authorization is the authorizationPlugin. If it is nil, everything is allowed.
	Authorization *Authorization

	// CheckPeriod is how often the file is read again (runtimeConfigurationPlugin); 0 is never.
	CheckPeriod time.Duration

	// UserLimits are maxConnectionsPerUser and userLimits.
	UserLimits policy.UserLimits

	// TLS has the files of <sslContext>, or else those of the javax.net.ssl properties.
	TLS    keystore.Files
	tlsPos Pos

	source *bean // the element as written, for Differences
}

// Persistence says where and how messages are stored.
type Persistence struct {
	Memory    bool   // no store: persistent="false" or memoryPersistenceAdapter
	Directory string // of the store; may be relative to the working directory
	// HasOwnDirectory says that the adapter names Directory, so it does not follow the broker's name.
	HasOwnDirectory bool
	// TempDirectory is the parent of the temp store's directory. It may be relative too.
	TempDirectory string
	// PurgeRecoveredXA (purgeRecoveredXATransactionStrategy) is COMMIT or ROLLBACK for XA transactions
	// that are found prepared at start, or "" to leave them.
	PurgeRecoveredXA string
	// LockKeepAlive is how often the master checks that it still holds the store's lock; 0 is never.
	LockKeepAlive time.Duration
	// HasLockKeepAlive means that the file sets that period. Otherwise the store chooses it.
	HasLockKeepAlive bool
	KahaDB           *KahaDBPaths // nil with Memory or Database
	// Database is set if the store is in a database. Directory is not used then.
	Database *Database
	// Replication is set if the store in Directory is one member's copy.
	Replication *Replication
	Filters     []StoreFilter // of an mKahaDB
	// StoresQueuesFirst is set by concurrentStoreAndDispatchQueues="false", and StoresTopicsFirst by
	// the same value of concurrentStoreAndDispatchTopics.
	StoresQueuesFirst, StoresTopicsFirst bool
}

// TempStoreDir returns the directory of the temp store for a broker name.
func (p *Persistence) TempStoreDir(name string) string {
	if r := p.Replication; r != nil { // members have one name, and may share a host
		name = fmt.Sprintf("member-%.200s", strings.ReplaceAll(safeName(r.Address), ":", "-"))
	}
	return filepath.Join(p.TempDirectory, name+".hopwire")
}

// Limit is a usage limit: Bytes, or Percent of Total. If both are 0 there is no limit, as in
// ActiveMQ.
type Limit struct {
	Bytes   int64
	Percent int   // if 0, Bytes applies
	Total   int64 // 0 means the whole resource
	Default bool  // the file does not set it
	Heap    Heap  // for memoryUsage
}

// Usage is systemUsage.
type Usage struct {
	Memory, Store, Temp Limit
	Jobs                Limit // jobSchedulerUsage
	FailIfNoSpace       bool  // fail sends at a limit
	FailAfter           time.Duration
}

// SimpleAuth is the simpleAuthenticationPlugin.
type SimpleAuth struct {
	Users          []User
	Anonymous      bool // admit clients without a user name
	AnonymousUser  string
	AnonymousGroup string
}

// Authorization is the authorizationMap of the authorizationPlugin.
type Authorization struct {
	Pos     Pos
	Entries []AuthorizationEntry
	Default *Permissions // nil: none
	Temp    *Permissions // for temporary destinations; nil allows everything
	// LDAP is set, and the fields above are empty, if the permissions are in a directory.
	LDAP *LDAPPermissions
}

// AuthorizationEntry is one authorizationEntry.
type AuthorizationEntry struct {
	Destination message.Destination // a name, a pattern or a list
	Permissions
}

// Permissions lists the groups that may read, write, and create or remove a destination.
type Permissions struct {
	Read, Write, Admin []string // "*" matches every user who has a group
	OfUsers            bool     // the names are those of JAAS users (groupClass is UserPrincipal)
}

// User is one authenticationUser.
type User struct {
	Pos            Pos
	Name, Password string
	Groups         []string
}

// Load reads a configuration file, or a broker URI (see ParseBrokerURI). The error holds all
// mistakes found (Problems), or is that of reading the file.
func Load(path string, opts Options) (*Config, error) {
	if IsBrokerURI(path) {
		return ParseBrokerURI(path, opts)
	}
	o := opts.withDefaults()
	o.installed = true
	data, err := o.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("configuration: %s: %w", path, spring.Cause(err))
	}
	return usable(inspectText(path, data, o))
}

// Parse is Load for a text; path is its name in messages, and where its property files are. It
// reads no env file.
func Parse(path string, data []byte, opts Options) (*Config, error) {
	return usable(inspectText(path, data, opts.withDefaults()))
}

// Inspect is Load for a report: it returns the configuration as far as it could be read, with all
// its notices, beside the problems. The Config is nil only if the file cannot be read, is not XML
// or has no broker. A Config that comes with problems must not be started.
func Inspect(path string, opts Options) (*Config, Problems) {
	o := opts.withDefaults()
	if IsBrokerURI(path) {
		return inspectBrokerURI(path, o)
	}
	o.installed = true
	data, err := o.ReadFile(path)
	if err != nil {
		return nil, Problems{{Pos: Pos{File: path}, Text: "cannot read the file: " +
			spring.Cause(err).Error(),
			Fix: "give the path of a readable activemq.xml"}}
	}
	return inspectText(path, data, o)
}

// usable returns a configuration only if it has no problems.
func usable(c *Config, problems Problems) (*Config, error) {
	if len(problems) > 0 {
		return nil, problems
	}
	return c, nil
}

func inspectText(path string, data []byte, o *Options) (*Config, Problems) {
	root, err := spring.ReadXML(path, data)
	if p, failed := errors.AsType[Problem](err); failed {
		return nil, Problems{p}
	}
	return inspectTree(root, path, o)
}

func inspectTree(root *spring.Node, path string, o *Options) (*Config, Problems) {
	log := new(finding.Log)
	env, java := o.environment(root.Pos.File, log)
	doc, directories := spring.Open(root, env, log), env.Directories
	b := newBuilder(doc, o, java, log)
	b.directories = directories
	c := &Config{File: path, EnvFile: java.File, Compat: b.compat, CompatGiven: !b.guessed}
	b.file(root, c)
	if len(c.Brokers) > 0 {
		b.keepStoreWithoutJava(root, c.Broker())
		b.addOtherKahaDBs(&c.Broker().Persistence)
		c.JMX = b.jmx(c.Broker())
		c.JolokiaPolicy = b.jolokiaPolicy()
		c.UsesRareEncoding = doc.UsesRareEncoding
	}
	b.reportJava()
	b.warnNewer()
	log.Sort(root.Pos.File)
	if len(c.Brokers) == 0 {
		return nil, log.Problems
	}
	c.Notices = log.Notices
	c.foundFiles = doc.Found()
	for name, dir := range directories {
		if doc.Asked(name) && name != "activemq.conf" && strings.HasPrefix(dir, o.guess) {
			c.GuessedBase = o.guess
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.Defines)) {
		if _, isDirectory := directories[name]; !isDirectory && !doc.Asked(name) {
			c.Unused = append(c.Unused, name)
		}
	}
	if o.moved {
		former, problems := b.inspectAsFormerly(root, path)
		if former != nil && keepsFormerDirectories(former, c, len(problems) > 0, len(log.Problems) > 0) {
			return former, problems
		}
	}
	return c, log.Problems
}
