package manage

import (
	"flag"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"hopwire/test/kit/golden"
)

var updateStatusPage = flag.Bool("update", false, "rewrite docs/reference/status-json.md")

const statusPageHead = `# Status JSON

<!-- Generated from internal/manage: go test ./internal/manage -run ReferenceOfStatus -update -->

'hopwire status --json' prints an array with one [Status](#status) object per broker. Go programs
get the same values from 'Broker.Status'.

    hopwire status --json | jq ".[].destinations[] | select(.size > 1000)"

Keys do not change between versions, but new ones may be added. Keys that end in 'Ms' are
durations in milliseconds. Sizes count messages unless the key ends in 'Bytes'. Counters start at
0 when the process starts. An empty list is '[]'. An optional key is left out when its value is
empty, 0 or false.
`

// statusKeys describes each key of the JSON, by the name of its Go type.
var statusKeys = map[string]map[string]string{
	"Status": {
		"broker":     "The broker's name.",
		"id":         "The broker id by which its network knows it.",
		"version":    "Hopwire's version.",
		"pid":        "The process id.",
		"position":   "The broker's index in its process, in the order of the files, from 0.",
		"compat":     "The ActiveMQ generation whose defaults apply: 5 or 6.",
		"dataFolder": "The store's directory, if there is a store.",
		"uptimeMs":   "Time since the broker opened its store.",
		"waits":      "What a slave is waiting for. All keys below 'group' are then empty or 0.",
		"waitKind": "'waits' as a word: 'master', 'database' (unreachable), 'space' (the disk is full)," +
			" 'group' (see its 'problem') or 'store' (being opened).",
		"group":            "The members of a replicated store, as this one sees them.",
		"connectors":       "The transport connectors whose ports are open.",
		"bridges":          "The bridges over which this broker forwards.",
		"incoming":         "The one-way bridges from peers to this broker.",
		"destinations":     "The queues and topics.",
		"subscriptions":    "The durable subscriptions.",
		"transactions":     "The prepared XA branches.",
		"connections":      "Open connections.",
		"memoryBytes":      "Size of the messages in memory.",
		"memoryLimitBytes": "The memory limit; 0 means none.",
		"watchBytes":       "The size of the messages that watchers have yet to read.",
		"storeDamaged":     "The store has met damage in a file that it still has.",
		"readBytes":        "Memory held by queue browsers and by pages of messages for operators.",
		"readersWaiting":   "Browsers and requests that wait for such memory.",
		"frameBytes":       "Memory held by large frames that are still being read.",
		"frameLimitBytes":  "The limit of 'frameBytes', above which their connections pause.",
		"framesWaiting":    "Connections paused by that limit.",
		"persistent":       "Whether the broker has a store.",
		"storeBytes":       "Size of the store.",
		"storeLimitBytes":  "The store's limit; 0 means none.",
		"storeFreeBytes":   "Free space on the store's disk; -1 if unknown.",
		"storeFull":        "Whether the store is full.",
		"database":         "The database of the store, without its login. Absent for other stores.",
		"lockedAt": "When the lock of 'dataFolder' was taken, in RFC 3339. A master and its slaves" +
			" report the same.",
		"storeUnavailable": "Why that database, a majority of the group, or 'dataFolder' cannot be" +
			" reached.",
		"diskFault": "Set while the disk or the database makes no progress." +
			" A group has its own keys.",
		"slowWriteMs":    "The time that a write to the store takes. Absent unless the store is slow.",
		"spooled":        "Messages in the temp store.",
		"spooledBytes":   "Size of those messages.",
		"spooledTotal":   "Messages written to the temp store since the start.",
		"tempBytes":      "Disk space used by the temp store.",
		"tempLimitBytes": "The temp store's limit; 0 means none.",
		"tempFull":       "Whether the temp store is full.",
		"totals":         "Message counters of the whole broker.",
		"reasons":        "Refusals, discards and suppressions in the whole broker.",
		"limits":         "The [limits](../operating/system-usage.md#what-can-run-out) that are set.",
		"certificates": "Those of the key stores, the revocation lists, and trusted ones" +
			" that expire.",
		"connectorErrors": "A line for each transport connector whose port could not be opened.",
		"loginErrors": "A line for each login module that lets nobody in, and one if the LDAP" +
			" permissions cannot be read.",
		"warnings": "A line for each of those that is 'expiring', and for each file that could not be" +
			" reloaded.",
		"deployment": "What 'hopwire deploy' has last installed on the broker's host.",
	},
	"Deployment": {
		"number":  "It rises with each deployment of the cluster.",
		"id":      "Equal on hosts that run the same deployment.",
		"cluster": "Equal in all deployments of one cluster.",
		"author":  "Who ran the command, such as 'ann@laptop'.",
		"timeMs":  "When the deployment began, since 1970.",
		"edited":  "A file on the host has changed since then.",
	},
	"Group": {
		"address": "This member's address.",
		"role":    "This member's role, as in [Member](#member); empty if it is not in the group.",
		"master":  "The master's address. Absent if this member knows of none.",
		"term":    "A number that rises with each election.",
		"spareVoters": "How many more voters can fail, whichever they are, before the majority is" +
			" lost; negative if it is lost.",
		"full": "Whether no majority has free disk space.",
		"problem": "Why nothing is confirmed, or why this member takes no part: 'no-majority'," +
			" 'forming', 'rebuilding', 'damaged', 'excluded' or 'superseded'.",
		"advice":  "'problem' in words.",
		"members": "All members, including this one.",
		"links":   "The links between members that have a fault.",

		"switching":   "The votes are moving to the other site.",
		"otherMaster": "The master of another group that shares a member's address with this one.",
		"bestCopy":    "The member on which 'hopwire members recover' would found a new group.",
		"noRecovery":  "Why a group without a master has no 'bestCopy'.",
	},
	"DiskFault": {
		"work": "'writing' or 'reading'.",
		"state": "'stalled' or 'failing'. It is 'recovering' while a broker that has left its clients" +
			" to others waits to see that the fault has ended.",
		"forMs":     "Time in that state.",
		"error":     "The last error of failing work.",
		"withdrawn": "The broker has closed its clients and its links, for 'leaveOnDiskStall'.",
	},
	"Member": {
		"address": "Its 'host:port'.",
		"role": "'master', 'slave', 'learner' (it never votes) or 'joining' (it votes when it has" +
			" caught up).",
		"condition": "'ok', 'unreachable', 'copying' (it gets a copy of the store), 'full', 'damaged'" +
			" or 'other-data' (its directory has another store).",
		"lag": "The committed writes that it lacks. A write has one or more messages." +
			" Without a master, it may lack more.",
		"silentMs":    "Time since it was last heard. Absent for this member, and if it never was.",
		"version":     "Its version of Hopwire. Absent if it was never heard.",
		"slowWriteMs": "The time that a write to its disk takes. Absent unless the disk is slow.",
		"error":       "Why no connection to it can be made.",
		"behindMs":    "Time since it was last known to have all confirmed writes.",
		"superseded":  "It has the store of the group from which this one was recovered.",
		"invalidFile": "Its configuration file does not load.",
		"closedPort":  "It relays clients, and cannot open one of its transport connectors.",
		"differs": "What is not as on the master, between commas: 'users', 'HTTP users', 'rights' or" +
			" 'policies'.",

		"certificateExpiresInMs": "Time until its certificate expires; negative afterwards.",

		"stuck":      "'writing' or 'reading', if that work of its disk has stalled or keeps failing.",
		"stuckError": "The last error of the work that keeps failing.",
		"unreachedPeers": "The peers of bridges that another member reaches and this one does not," +
			" between spaces. The addresses of one peer are between commas.",
		"deployment": "What 'hopwire deploy' has last installed on the member's host.",
	},
	"MemberLink": {
		"member": "The address of the member at one end.",
		"other":  "The address of the member at the other end.",
		"fault": "'cut' (one does not hear the other), 'no-large-packets', 'lossy' or 'flapping' (it" +
			" keeps breaking).",
		"lossPercent": "The share of the packets that a lossy link loses.",
		"breaks":      "How often a flapping link has broken.",
	},
	"Advice": {"text": "The fault.", "fix": "What to do about it; may be empty."},
	"Limit": {
		"name":    "What can run out, such as 'store' or 'connections'. Later versions may add names.",
		"title":   "'name' in words.",
		"subject": "The connector, user, destination or policy, if the name can have several rows.",
		"setting": "What sets the limit. Absent for a disk and for a fixed limit.",
		"unit":    "'bytes' or 'count'.",
		"used": "The use. That of a disk includes other files, and the space that must stay" +
			" free.",
		"limit":    "The limit, which is above 0.",
		"user":     "The largest user.",
		"userUsed": "Its part of 'used'.",
		"filledBy": "The destination with the most messages, if messages are what uses the limit up.",
		"commands": "The command lines in the fix that must be given a broker in a network.",
		"fullInMs": "The time until the limit is reached, if the use has been growing steadily.",
		"severity": "'notice', 'warning' or 'critical', if it needs attention.",
		"advice":   "The cause and the fix of that finding.",
	},
	"Certificate": {
		"use":         "'key store', 'trust store' or 'revocation list'.",
		"file":        "The file that it was read from.",
		"subject":     "Its subject, or the issuer of a revocation list.",
		"notAfter":    "When it expires, in RFC 3339.",
		"expiresInMs": "The time until then; negative once it has expired.",
		"expiring": "It has less than 30 days left; a revocation list also less than a quarter of its" +
			" life.",
		"unusable": "It has expired, and a port has no other certificate.",
	},
	"Connector": {"name": "The transport connector's name.", "address": "The address it listens on."},
	"Bridge": {
		"name":      "The network connector's name.",
		"uri":       "The linked address, or else the one being tried now or next.",
		"addresses": "The number of addresses that are tried in turn.",
		"state": "'NEW', 'CONNECTING', 'REMOTE_INFO', 'RESOLVING', 'RUNNING', 'DEGRADED', 'BACKOFF'," +
			" 'STOPPING', 'STOPPED', 'AWAY', 'DISCOVERING' or 'NOT_HONOURED' (not supported).",
		"error":     "Why the last link or attempt failed, with its address.",
		"unseen":    "Why the bridge cannot see the peer's demand.",
		"sinceMs":   "Time in the current state.",
		"attempt":   "Failed attempts since the last link.",
		"nextTryMs": "In 'BACKOFF', the time until the next attempt.",
		"peer":      "The peer's name.",
		"peerId":    "The peer's broker id.",
		"hopwire":   "Whether the peer is a Hopwire broker.",
		"duplex":    "Whether the bridge forwards in both directions.",
		"accepted":  "Whether the peer opened the connection.",
		"inFlight":  "Messages sent to the peer and not yet confirmed.",
		"silentMs":  "How long the peer has confirmed none of them.",
		"inDoubt":   "Messages in doubt that the peer was asked about and has not answered for.",
		"forwarded": "Messages that the peer accepted.",
		"received":  "Messages accepted from the peer.",
		"demands":   "The bridge's subscriptions on this broker.",
		"parked":    "Destinations that are paused because the peer refuses their messages.",
		"reasons":   "What the bridge refused or failed to do.",
		"passed":    "What the peer advertised and the bridge ignored, which is normal.",
		"clockAheadMs": "How far the peer's clock is ahead (negative: behind), if by a second or" +
			" more.",
		"compressed":        "Whether the link is compressed.",
		"maxBytesPerSecond": "The bandwidth limit of each direction of the link.",
		"linkBytes":         "Bytes in both directions since a compressed or limited link started.",
		"wireBytes":         "What those came to after compression.",
		"found":             "In 'DISCOVERING', the number of other brokers that it has bridges for.",
		"backlog": "Messages that wait for the bridge or for the peer's confirmation, also while the" +
			" bridge is down.",
		"lagMs":        "How long the oldest of them has been on this broker.",
		"reconnects":   "Links after the first.",
		"lastPeer":     "While there is no link, the name of the last peer.",
		"lastHopwire":  "Whether that was a Hopwire broker.",
		"loginRefused": "Whether 'error' includes a refusal of the bridge's login.",
		"standbyFor":   "The broker to which 'uri' leads, if the connector has another bridge to it.",
		"retiredPeer":  "A retired broker that the connector may be dialling in vain.",
	},
	"Demand": {
		"destination": "The destination that is forwarded.",
		"state": "'waiting', 'active', 'draining', 'suppressed' or 'refused', possibly followed by" +
			" '(not durable)'.",
		"members":  "The subscriptions on the peer that this demand represents.",
		"distance": "Hops to the nearest of their consumers.",
		"inFlight": "Messages sent to the peer and not yet confirmed.",
		"taken":    "Messages that the peer accepted.",
		"reason":   "The reason code, if this broker refused the subscription.",
		"error":    "That refusal in words.",
	},
	"Parked": {
		"destination": "The destination whose messages the peer refuses.",
		"reason":      "The reason code.",
		"text":        "The peer's error message.",
		"nextTryMs":   "Time until the next attempt.",
	},
	"ReasonCount": {"reason": "A [reason code](reason-codes.md).", "count": "How often it occurred."},
	"Incoming": {
		"peer":     "The peer's name.",
		"peerId":   "The peer's broker id.",
		"hopwire":  "Whether the peer is a Hopwire broker.",
		"address":  "The address that the peer connected from.",
		"clientId": "The client id of the bridge's connection.",
		"received": "Messages accepted over this bridge.",
		"away":     "Whether the connection was lost without an orderly shutdown.",
		"sinceMs":  "Time since the bridge connected or, if it is away, was lost.",
	},
	"Destination": {
		"name":             "The name with its type, such as 'queue://ORDERS'.",
		"size":             "Messages, including those in flight.",
		"inFlight":         "Messages delivered to a consumer or peer and not yet acknowledged.",
		"consumers":        "Consumers of clients.",
		"networkConsumers": "Subscriptions of bridges.",
		"producers":        "Producers of clients.",
		"scheduled":        "Scheduled messages, which are not in `size`. Absent if there are none.",
		"paused":           "An operator has paused the queue.",
		"nonPersistent":    "Messages of a queue that a stop would discard. Absent if there are none.",
		"parkedSends": "Sends that are blocked by flow control, or that wait for a temporary" +
			" destination to be advertised.",
		"enqueued":   "As in [Totals](#totals).",
		"dequeued":   "As in [Totals](#totals).",
		"forwarded":  "As in [Totals](#totals).",
		"received":   "As in [Totals](#totals).",
		"duplicates": "As in [Totals](#totals).",
		"reasons":    "Refusals, discards and suppressions on this destination.",
		"waits":      "The reason codes that keep the oldest messages waiting, most frequent first.",
		"attention": "'critical', 'warning' or 'notice' if 'hopwire explain' lists it, or one of its" +
			" durable subscriptions.",
	},
	"Subscription": {
		"attention":   "'critical', 'warning' or 'notice' if 'hopwire explain' lists it.",
		"clientId":    "The subscriber's client id.",
		"name":        "The subscription's name.",
		"destination": "A topic, a wildcard or a list.",
		"selector":    "The subscription's selector.",
		"noLocal":     "Whether it excludes the messages of its own connection.",
		"consumer":    "The consumer's address; left out while the subscriber is offline.",
		"sinceMs":     "Time since the subscriber connected or went offline.",
		"peer":        "For a network durable subscription, the broker that it keeps messages for.",
		"orphaned":    "Why no bridge forwards this network durable subscription.",
		"size":        "Messages, including those in flight.",
		"inFlight":    "Messages delivered and not yet acknowledged.",
		"enqueued":    "Messages added to the subscription.",
		"dequeued":    "Messages removed from the subscription.",
		"reasons":     "Refusals, discards and suppressions on this subscription.",

		"inPerSecond":   "Messages added per second, over the last 5 to 10 s.",
		"outPerSecond":  "Messages removed per second, over the last 5 to 10 s.",
		"oldestMs":      "Age of the oldest message.",
		"oldestAtLeast": "The store may have an older message, which the broker has not read yet.",
		"storedBytes":   "Size of its stored messages, including those shared with other subscriptions.",
		"members":       "For a shared subscription, the members that are connected to this broker.",
		"remoteMembers": "Its members on other brokers. A hub rounds the number down for its spokes.",
		"elsewhere":     "Whether other brokers have members of it, connected or not.",
	},
	"Transaction": {
		"id":      "The XID, as 'hopwire transactions' accepts it.",
		"sinceMs": "Time since the branch was prepared.",
		"sends":   "Messages that become visible when it commits.",
		"lost": "Sent messages that a repair lost or a commit could not decode. If there are any," +
			" the branch can only be rolled back.",
		"acks": "Acknowledged messages, which no other consumer receives unless it rolls back.",
		"destinations": "The first five that it has used, separated by commas. After a restart, only" +
			" those from which it has received.",
	},
	"Totals": {
		"enqueued":    "Messages added to destinations.",
		"dequeued":    "Messages removed: acknowledged, forwarded, expired, dead-lettered or purged.",
		"dispatched":  "Messages sent to consumers and bridges, including those that came back.",
		"expired":     "Messages that expired.",
		"deadLetters": "Messages moved to a dead letter queue.",
		"duplicates":  "Messages recognised as duplicates.",
		"forwarded":   "Messages that peers accepted.",
		"received":    "Messages accepted from peers.",
	},
}

// jsonType names a Go type for the page. It also returns the struct type in it, if there is one.
func jsonType(of reflect.Type) (string, reflect.Type) {
	switch of.Kind() {
	case reflect.Slice:
		name, inner := jsonType(of.Elem())
		return "list of " + name, inner
	case reflect.Pointer:
		return jsonType(of.Elem())
	case reflect.Struct:
		return "[" + of.Name() + "](#" + strings.ToLower(of.Name()) + ")", of
	case reflect.Int, reflect.Int64:
		return "integer", nil
	}
	return of.Kind().String(), nil
}

func TestTheReferenceOfStatusExplainsEveryKeyAndNoOther(t *testing.T) {
	var page strings.Builder
	page.WriteString(statusPageHead)
	seen := map[reflect.Type]bool{}
	for queue := []reflect.Type{reflect.TypeFor[Status]()}; len(queue) > 0; queue = queue[1:] {
		object := queue[0]
		texts := statusKeys[object.Name()]
		fields := slices.DeleteFunc(slices.Collect(object.Fields()), func(f reflect.StructField) bool {
			return f.Tag.Get("json") == "-" // it has no key
		})
		if len(texts) != len(fields) {
			t.Errorf("%s has %d keys and %d descriptions", object.Name(), len(fields), len(texts))
		}
		fmt.Fprintf(&page, "\n## %s\n\n| Key | Type | Meaning |\n|---|---|---|\n", object.Name())
		for _, f := range fields {
			key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
			name, inner := jsonType(f.Type)
			if inner != nil && !seen[inner] {
				seen[inner], queue = true, append(queue, inner)
			}
			if options == "omitempty" {
				name += ", optional"
			}
			if texts[key] == "" {
				t.Errorf("key %s of %s has no description", key, object.Name())
			}
			fmt.Fprintf(&page, "| '%s' | %s | %s |\n", key, name, texts[key])
		}
	}
	golden.Page(t, "../../docs/reference/status-json.md", golden.CodeSpans(page.String()),
		*updateStatusPage)
}
