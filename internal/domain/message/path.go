package message

import (
	"slices"
	"strconv"
	"strings"
)

// A broker path lists the brokers that a message or a subscription has passed, with one element per
// visit. Replay can send a message back and forth indefinitely, and there is deliberately no limit,
// because a consumer may still appear. But an OpenWire array ends at 32,767 elements, so a long
// path is folded: each broker appears once, followed by an element such as "ID:a x37" that counts
// its further visits.
//
// Folding preserves which brokers were visited and how often, which loop detection and dedup keys
// depend on. It loses the order. A broker that does not know about folding takes the count for the
// id of some other broker.

// PathFold is the length above which a path is folded.
const PathFold = 100

const countSeparator = " x"

// Visited reports whether id is in path.
func Visited(path []BrokerID, id BrokerID) bool { return Visits(path, id) > 0 }

// Visits counts how often id is in path.
func Visits(path []BrokerID, id BrokerID) int {
	n := 0
	for _, p := range path {
		switch {
		case p == id:
			n++
		case len(p) > len(id) && p[:len(id)] == id:
			if name, times := pathElement(p); name == id {
				n += times
			}
		}
	}
	return n
}

// Brokers returns the number of distinct brokers in a path.
func Brokers(path []BrokerID) int {
	if len(path) > PathFold { // avoid quadratic time: a peer may send thousands
		names, _ := countPath(path)
		return len(names)
	}
	n := 0
	for i, p := range path {
		if id, _ := pathElement(p); !Visited(path[:i], id) {
			n++
		}
	}
	return n
}

// Hops returns the distance from a message's origin to here: the shortest route over the links that
// it has crossed, so that detours cost no hops. A folded path does not show its links. For such a
// path, or one longer than PathFold, the result is the number of brokers before the first visit
// here.
func Hops(path []BrokerID, here BrokerID) int {
	first := slices.Index(path, here)
	switch {
	case first < 0 && Brokers(path) == len(path):
		return len(path)
	case len(path) <= PathFold && !slices.ContainsFunc(path, isCount):
		return shortest(append(slices.Clip(path), here))
	case first >= 0:
		path = path[:first]
	}
	return Brokers(path)
}

func isCount(p BrokerID) bool {
	id, _ := pathElement(p)
	return id != p
}

// shortest returns the fewest links of a walk that connect its first broker to its last. It can
// take quadratic time.
func shortest(walk []BrokerID) int {
	far := map[BrokerID]int{walk[0]: 0}
	for shorter := true; shorter; {
		shorter = false
		for i, to := range walk[1:] {
			if n, known := far[to]; !known || far[walk[i]]+1 < n {
				far[to], shorter = far[walk[i]]+1, true
			}
		}
	}
	return far[walk[len(walk)-1]]
}

// AppendPath returns a new path with id appended, folded if necessary.
func AppendPath(path []BrokerID, id BrokerID) []BrokerID {
	out := make([]BrokerID, len(path)+1)
	copy(out, path)
	out[len(path)] = id
	if len(out) > PathFold {
		return foldPath(out)
	}
	return out
}

func foldPath(path []BrokerID) []BrokerID {
	names, times := countPath(path)
	out := make([]BrokerID, 0, 2*len(names))
	for _, id := range names {
		out = append(out, id)
		if n := times[id]; n > 1 {
			out = append(out, id+countSeparator+BrokerID(strconv.Itoa(n-1)))
		}
	}
	return out
}

func countPath(path []BrokerID) (names []BrokerID, times map[BrokerID]int) {
	times = make(map[BrokerID]int, len(path))
	for _, p := range path {
		id, n := pathElement(p)
		if times[id] == 0 {
			names = append(names, id)
		}
		times[id] += n
	}
	return names, times
}

// pathElement returns the broker of a path element and the number of visits that it stands for.
func pathElement(p BrokerID) (id BrokerID, visits int) {
	i := strings.LastIndex(string(p), countSeparator)
	if i <= 0 {
		return p, 1
	}
	digits := string(p[i+len(countSeparator):])
	n, err := strconv.ParseUint(digits, 10, 31)
	if err != nil || n == 0 || digits[0] == '0' {
		return p, 1 // an id that only resembles a count
	}
	return p[:i], int(n)
}
