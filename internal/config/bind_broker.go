package config

import (
	"slices"
	"strings"
	"time"
	"unicode"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/java/jasypt"
	"hopwire/internal/netio/address"
)

// broker binds <broker>.
func (b *builder) broker(n *bean) *Broker {
	clients := b.clients(n.pos)
	b.roaming = n.bool("roamingClients") || roamsByAnswer(n, clients)
	out := &Broker{
		Clients:                    clients,
		RoamingClients:             b.roaming,
		HasRoamingAttribute:        n.has("roamingClients"),
		LeaveOnDiskStall:           n.bool("leaveOnDiskStall"),
		StopGracePeriod:            b.stopGracePeriod(n),
		Pos:                        n.pos,
		Name:                       b.name(n),
		ID:                         n.text("brokerId"),
		DeleteAllMessagesOnStartup: n.bool("deleteAllMessagesOnStartup"),
		AdvisorySupport:            n.bool("advisorySupport"),
		OfflineDurableTimeout:      n.millis("offlineDurableSubscriberTimeout"),
		OfflineDurableCheck:        n.millis("offlineDurableSubscriberTaskSchedule"),
		FollowDurable:              b.followDurable(n),
		RejectDurableConsumers:     n.bool("rejectDurableConsumers"),
		PopulateUserID:             n.bool("populateJMSXUserID"),
		MaxDuplicateIDs:            n.int("maxDuplicateIds"),
		MaxUncommitted:             n.int("maxUncommittedCount"),
		MaxOpenTransactions:        n.optionalLimit("maxOpenTransactions"),
		MaxOpenLocal:               n.optionalLimit("maxOpenLocalTransactionsPerConnection"),
		ScopeXAByUser:              n.bool("scopeXaTransactionsByUser"),
		TakeoverByAnyUser:          !n.bool("connectionTakeoverSameUserOnly"),
		MakeTempsOnSend:            n.bool("allowTempAutoCreationOnSend"),
		AnonymousAdvisories:        n.bool("anonymousProducerAdvisorySupport"),
		MonitorSplits:              n.bool("monitorConnectionSplits"),
		GuardTemps:                 b.compat >= 6,
		CommitWithoutFailed:        !n.bool("rollbackOnlyOnAsyncException"),
		PurgePeriod:                max(0, n.millis("schedulePeriodForDestinationPurge")),
		MaxPurgedPerSweep:          n.int("maxPurgedDestinationsPerSweep"),
	}
	out.Persistence = b.persistence(n, out.Name)
	out.Usage = b.usage(n)
	out.Policy = b.policyMap(n.one("destinationPolicy"))
	b.warnKeptWithoutStore(n, out)
	if out.Persistence.Memory {
		b.warnNoStoreToLimit(n.one("destinationPolicy"))
	}
	b.warnUnreachableLimits(n.one("destinationPolicy"), out)
	if out.PurgePeriod == 0 {
		b.warnNoSweep(n.one("destinationPolicy"))
	}
	for _, d := range n.many("destinations") {
		out.Destinations = append(out.Destinations, b.destination(d).Destination)
	}
	out.Virtual = b.virtual(n)
	b.brokerKeys(n, out)
	connectors := slices.Concat(n.many("transportConnectors"), n.many("transportConnectorURIs"))
	if out.AmazonMQ = b.isAmazonMQ(n, connectors); out.AmazonMQ {
		connectors = b.amazonConnectors(n, connectors, out)
	}
	lines := map[string]int{}
	for _, t := range connectors {
		if t := b.transport(t); t != nil {
			if line := lines[t.Name]; line > 0 {
				b.Risk(t.Pos, "two transport connectors are called %s (the first is in line %d)", t.Name, line).
					So("logs and status cannot tell them apart").Fix("give them different names")
			} else {
				lines[t.Name] = t.Pos.Line
			}
			t.Implied = out.AmazonMQ
			out.Transports = append(out.Transports, t)
		}
	}
	b.dropWithoutKeys(out)
	b.networks(n, out)
	b.plugins(n, out)
	out.SupplyBridgePasswords()
	b.peerGroups(n, out)
	b.wildcardPermissions(n, out)
	b.userLimits(n, out)
	out.Scheduler = b.scheduler(n)
	b.reviewAnswer(n, out)
	return out
}

func (b *builder) stopGracePeriod(n *bean) time.Duration {
	period := n.millis("stopGracePeriod")
	if period > 0 && period < 500*time.Millisecond {
		b.Risk(n.at("stopGracePeriod"), "stopGracePeriod is only %v", period).
			So("a stop gives clients less time than it does by default").
			Fix("write milliseconds, such as 20000 for 20 s")
	}
	return period
}

// maxNameBytes is the longest name of a directory.
const maxNameBytes = 255

// safeName replaces the characters that ActiveMQ does not allow in a broker's name.
func safeName(name string) string {
	return strings.Map(func(r rune) rune {
		if r < unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r)) ||
			strings.ContainsRune("._-:", r) {
			return r
		}
		return '_'
	}, name)
}

// name binds a broker's name, which is also the name of its directory.
func (b *builder) name(n *bean) string {
	was, at := n.text("brokerName"), n.at("brokerName")
	name := safeName(was)
	switch {
	case was == "":
		b.Problem(at, "brokerName on <broker> is empty").Fix("give the broker a name")
	case strings.Trim(was, ".") == "":
		b.Problem(at, "brokerName %q cannot be the name of a directory", was).Fix("choose another name")
	case len(was) > maxNameBytes:
		b.Problem(at, "brokerName has %d bytes, and the name of a directory may have %d", len(was),
			maxNameBytes).Fix("choose a shorter name")
	case was != name:
		b.Risk(at, "brokerName %q has characters that are not allowed", was).
			So("the broker is called %s, as in ActiveMQ", name).
			Fix("use only ASCII letters, digits and . _ - :")
	}
	return name
}

func (b *builder) usage(n *bean) Usage {
	var u Usage
	outer := n.one("systemUsage")
	if outer == nil {
		outer = b.empty("systemUsage", n.pos)
	}
	limit := func(name, percent string) Limit {
		l := outer.one(name)
		if l == nil {
			l = b.empty(name, outer.pos)
		}
		return b.limit(l, percent)
	}
	u.Memory = limit("memoryUsage", "percentOfJvmHeap")
	u.Memory.Heap = b.heap()
	u.Store = limit("storeUsage", "percentLimit")
	u.Temp = limit("tempUsage", "percentLimit")
	u.Jobs = limit("jobSchedulerUsage", "percentLimit")
	u.FailIfNoSpace = outer.bool("sendFailIfNoSpace")
	u.FailAfter = outer.millis("sendFailIfNoSpaceAfterTimeout")
	return u
}

// limit binds a usage element, whose attribute for a share is called percent.
func (b *builder) limit(l *bean, percent string) Limit {
	if l.has("limit") && l.has(percent) {
		b.Risk(l.at(percent), "<%s> has both limit and %s", l.el.Name, percent).
			So("%s counts unless it is 0, as in ActiveMQ", percent).Fix("remove one")
	}
	if !l.has(percent) || l.has("limit") && l.int(percent) == 0 {
		return Limit{Bytes: l.size("limit"), Default: !l.has("limit")}
	}
	out := Limit{Percent: l.int(percent)}
	if out.Percent > 0 && percent == "percentLimit" {
		out.Total = l.size("total")
	}
	return out
}

// plugins binds the supported plugins.
func (b *builder) plugins(n *bean, out *Broker) {
	for _, p := range n.many("plugins") {
		b.messagePlugin(p, &out.Plugins)
		switch p.el.Name {
		case "statisticsBrokerPlugin":
			out.Statistics = true
		case "runtimeConfigurationPlugin":
			out.CheckPeriod = b.checkPeriod(p)
		case "timeStampingBrokerPlugin":
			out.TimeStamping = &policy.TimeStamping{
				ZeroExpirationOverride: p.millis("zeroExpirationOverride"),
				Ceiling:                p.millis("ttlCeiling"), FutureOnly: p.bool("futureOnly"),
				ProcessNetworkMessages: p.bool("processNetworkMessages")}
		}
	}
	b.security(n, out)
}

func (b *builder) simpleAuth(n *bean) *SimpleAuth {
	auth := &SimpleAuth{
		Anonymous:      n.bool("anonymousAccessAllowed"),
		AnonymousUser:  n.text("anonymousUser"),
		AnonymousGroup: n.text("anonymousGroup"),
	}
	index := make(map[string]int)
	for _, u := range n.many("users") {
		user := User{Pos: u.pos, Name: u.text("username"), Password: u.raw("password"),
			Groups: u.list("groups")}
		if len(user.Groups) == 0 && b.compat >= 6 {
			user.Groups = []string{everybody}
		}
		if _, ok := jasypt.Encrypted(user.Password); ok {
			b.Risk(u.at("password"), "ENC(...) is decrypted only in a property file").
				So("the encrypted text itself is the password of %s, as in ActiveMQ", user.Name).
				Fix("move it to a property file, and use a placeholder here")
		}
		if u.has("password") && user.Password == "" {
			b.Caution(u.at("password"), "user %s has an empty password", user.Name).
				So("anyone can log in as that user").Fix("set a password, or remove the user")
		}
		switch i, seen := index[user.Name]; {
		case user.Name == "":
			b.Problem(u.pos, "<authenticationUser> has no username").Fix("set username")
		case !u.has("password"):
			b.Risk(u.pos, "<authenticationUser> %s has no password", user.Name).So("the user cannot log in").
				Fix("set password")
		case seen:
			b.Risk(u.pos, "user %s is listed twice", user.Name).So("the last entry counts, as in ActiveMQ").
				Fix("remove one")
			auth.Users[i] = user
		default:
			index[user.Name] = len(auth.Users)
			auth.Users = append(auth.Users, user)
		}
	}
	return auth
}

var destinationKinds = map[string]message.Kind{"queue": message.Queue, "topic": message.Topic,
	"tempQueue": message.TempQueue, "tempTopic": message.TempTopic}

// destination binds one <queue>, <topic>, <tempQueue> or <tempTopic>.
func (b *builder) destination(n *bean) NetworkDestination {
	attribute := "physicalName"
	if !n.has(attribute) && n.has("name") {
		attribute = "name"
	}
	d, query := message.ParseDestination(n.text(attribute), destinationKinds[n.el.Name])
	if d.Name == "" {
		b.Problem(n.pos, "<%s> has no physicalName", n.el.Name).Fix("set physicalName")
	}
	out := NetworkDestination{Destination: d}
	var err error
	if out.Options, err = address.Options(query); err != nil {
		b.Problem(n.at(attribute), "%s on <%s>: %v", attribute, n.el.Name, err).
			Fix("correct the options after the ?")
	}
	out.Options = b.once(out.Options, n.at(attribute), d.String())
	return out
}

func (b *builder) followDurable(n *bean) time.Duration {
	timeout := n.millis("followDurableTimeout")
	if n.bool("followDurable") || b.roaming {
		return max(timeout, time.Millisecond)
	}
	return 0
}
