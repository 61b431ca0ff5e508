package nameindex

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

type number int

func (n number) Number() uint64 { return uint64(n) }

func topic(name string) message.Destination {
	return message.Destination{Kind: message.Topic, Name: name}
}

func randomTopic(r *rand.Rand) message.Destination {
	elements := make([]string, 1+r.IntN(4))
	for i := range elements {
		elements[i] = []string{"a", "a", "b", "", "*", ">"}[r.IntN(6)]
	}
	prefix := ""
	if r.IntN(4) == 0 {
		prefix = strings.Repeat("a.", maxDepth-2)
	}
	return topic(prefix + strings.Join(elements, "."))
}

func TestAnIndexFindsEveryOverlappingTopicAndEmptiesAgain(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var x Index[number]
	topics := make([]message.Destination, 400)
	for i := range topics {
		topics[i] = randomTopic(r)
		Add(&x, topics[i], number(i))
	}
	for removed, name := range topics {
		query := randomTopic(r)
		found := Overlapping(&x, query, query)
		if !slices.IsSorted(found) || len(slices.Compact(slices.Clone(found))) != len(found) {
			t.Fatalf("found %v", found)
		}
		for i, other := range topics {
			has := slices.Contains(found, number(i))
			wanted := policy.Overlap(other, query) || policy.Matches(other, query) ||
				policy.Matches(query, other)
			if i < removed && has || i >= removed && !has && wanted {
				t.Fatalf("%v for %v: found %v, removed %v", other, query, has, i < removed)
			}
		}
		Remove(&x, name, number(removed))
	}
	if !empty(&x.roots[message.Topic]) {
		t.Error("nodes are left")
	}
}

func TestAnIndexLeavesOutTheTopicsOfOtherShops(t *testing.T) {
	var x Index[number]
	name := func(shop int, rest string) message.Destination {
		return topic(fmt.Sprintf("shop.%d.%s", shop, rest))
	}
	for shop := range 1000 {
		Add(&x, name(shop, ">"), number(shop))
	}
	Add(&x, message.Destination{Kind: message.Queue, Name: ">"}, 1000)
	for _, rest := range []string{"orders", "*", ">"} {
		if found := Overlapping(&x, name(7, rest)); !slices.Equal(found, []number{7}) {
			t.Errorf("%s: found %v", rest, found)
		}
	}
}
