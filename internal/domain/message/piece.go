package message

// Piece is a part of the body of a large message between two Hopwire brokers (OpenWire 60). The
// message itself follows its pieces, with the same CommandID and the end of its body. The
// receiver's transport joins them, so a broker's core sends pieces but never receives one.
type Piece struct {
	Header
	Data []byte
}

// Order says whether a command may pass a large message that is crossing a link in pieces, and the
// commands that wait behind that message. A command with the zero value waits only for a barrier.
type Order struct {
	// Follows is a queue, or AllTopics. The command waits for the earlier messages of that
	// destination, and later ones wait for the command.
	Follows Destination
	// FollowsAll makes the command wait for all earlier commands. Later commands may still pass it.
	FollowsAll bool
	// IsBarrier means that if the command has to wait, all later commands wait too.
	IsBarrier bool
	// IsIndependent lets the command pass even a barrier. It excludes the other fields.
	IsIndependent bool
}

// AllTopics stands for all topics in Order.Follows. Topics are not told apart, because a subscriber
// with a wildcard receives the messages of several topics in order.
var AllTopics = Destination{Kind: Topic}
