// Package sharing makes a shared subscription, of MQTT or of JMS 2, one group across the Hopwire
// brokers of a network. It owns what this broker knows of each group's members elsewhere.
//
// Terms:
//
//	group, member  a shared subscription; one of its consumers or MQTT sessions
//	route          a path to the members on one broker, and the topics that it carries
//	member routes  the routes of one group that a peer has advertised
//	window         the sum of the prefetch sizes of a route's connected members
//	feed           to add a published message to a group, which only one broker does
//	loan           a message that a lender sends to a borrower, and keeps until it is consumed
//	in doubt       said of a loan whose answer may have been lost
//	spoke, hub     a broker with one peer; that peer
//
// # The states of a group on one broker
//
//	          a member connects                          its last member leaves,
//	absent ---------------------> HERE <-------------.   and a peer has routes
//	  | ^                          | |   a member    |
//	  | '--------------------------' |   connects    |
//	  |  its last member leaves,     '-------------> FORMER
//	  |  and no peer has routes                      |
//	  |                                              | the last route is withdrawn
//	  '---------------> REMOTE ----------------------+--------------------------> absent
//	   a peer advertises  | a member connects
//	   a route            '------------------> HERE
//
// In each state but absent, the broker has the group's durable subscription. It advertises that as
// demand unless the state is REMOTE. A member of MQTT leaves when its session unsubscribes or ends.
// A member of JMS leaves when it disconnects, unless the group is durable. A durable group stays
// HERE until a client on any broker unsubscribes, which makes it absent everywhere (jms.go).
//
// # The states of a message
//
//	published --> WAITING --- a member here takes it ---> IN FLIGHT --- acknowledged --> deleted
//	             ^ | ^  ^-------- the member leaves ----------'                           ^  ^
//	             | | '--- the loan comes back ---.                                        |  |
//	             | '----- a route takes it ---> LENT ------- the loan is answered --------'  |
//	             |                               | the link closes, or this broker restarts  |
//	             |                               v                                           |
//	             '-- no peer has it, or ----- IN DOUBT ----- a peer says "consumed" ---------'
//	                 inDoubtTimeout passes
//
// The first broker on a message's path that has the group, usually the publisher's, adds the
// message to it, and lists the group in the message (feed.go). A route to members on another broker
// reads the subscription like a member, with their prefetch, and lends what it takes (lend.go). The
// brokers on the way add a loan to their own subscription, in memory only (borrow.go).
//
// # Loans in doubt
//
// A member works on with what it has prefetched, whatever becomes of the lender or the link. So the
// lender gives such a message to nobody, and asks the borrower when that is back (doubt.go). The
// borrower answers when the loan has ended (query.go). It remembers consumed loans until the lender
// has stored their answers, and stores those whose answers may be lost (consumed.go). A broker on
// the way that has restarted knows no loan, and passes the query on to its own borrowers.
//
// # Routes
//
// The receiving side of a link advertises its member routes to the side that forwards
// (protocol.go). They are a path vector with one route for each broker that has members, narrowed
// on each link by its lists, TTLs and permissions (route.go). A route has a window only while its
// links are up and members are connected. Otherwise it just says that the group exists, and which
// messages to keep. With roamingClients, a peer is not sent the routes of a neighbour with which it
// is directly linked.
//
// A spoke gets the routes summed up. Of MQTT's groups it hears only of those that it has. Its
// messages for other groups follow the network durable subscriptions, and its hub feeds them.
//
// # Invariants
//
//  1. One broker stores a message for a group: no broker feeds a group that the message lists.
//  2. That broker deletes the message only when a member has consumed it. So nothing is stranded or
//     lost where members have left, or where another broker has died.
//  3. Each loan is answered, on its link or after a query. One that no member takes comes back.
//  4. A message goes to another member only when no member has it or has consumed it, or when a
//     borrower has stayed away for inDoubtTimeout. It then has the redelivered flag.
//  5. No fault ends a group. Member routes outlive their links and are stored, and a broker passes
//     on the shortest route to each member's broker even while it uses another.
//  6. All brokers apply the same selector to a group, because the group's name depends on it.
//
// # Records
//
// N is the id of the durable subscription. Values are JSON with a version.
//
//	share/N                the state is REMOTE
//	share/N/LINK           the routes that a peer last advertised, without windows
//	share-borrower/N/PEER  the peer may have loans
//	share-consumed/NUMBER  the keys of consumed loans, of any group
package sharing
