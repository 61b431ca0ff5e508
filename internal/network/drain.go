package network

// DrainPrefix begins the broker id and the connection ids of hopwire drain; the name of the broker
// that it empties follows in the former. Such a peer opens a producer of a queue to have what it
// brings there kept from bridges, and closes it when none of that is left at the old broker. One
// whose id names no broker speaks for all.
const DrainPrefix = "ID:drain-of-"
