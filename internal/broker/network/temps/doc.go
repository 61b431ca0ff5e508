// Package temps keeps stand-ins for the temporary destinations of other brokers, so that a reply
// finds its way to the requester. Its Table decides which peer leads to a destination's owner, and
// when a stand-in ends, and which peers may have its messages.
// Package peering tells it of links, advisories and bridges' subscriptions.
package temps
