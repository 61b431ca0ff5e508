package advisory

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/dest"
	"hopwire/internal/message"
	"hopwire/internal/policy"
)

func randomTopic(r *rand.Rand) message.Destination {
	elements := make([]string, 1+r.IntN(4))
	for i := range elements {
		elements[i] = []string{"a", "a", "b", "", "*", ">"}[r.IntN(6)]
	}
	prefix := ""
	if r.IntN(4) == 0 {
		prefix = strings.Repeat("a.", maxIndexDepth-2)
	}
	return dest.AdvisoryTopic(prefix + strings.Join(elements, "."))
}

func TestAnIndexFindsEveryOverlappingTopicAndEmptiesAgain(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var x index[int]
	topics := make([]message.Destination, 200)
	for i := range topics {
		topics[i] = randomTopic(r)
		x.add(topics[i].Name, i)
	}
	for removed, topic := range topics {
		query := randomTopic(r)
		found := x.collect(nil, query.Name)
		for i, other := range topics {
			has := slices.Contains(found, i)
			if i < removed && has || i >= removed && !has && policy.Overlap(other, query) {
				t.Fatalf("%v for %v: found %v, removed %v", other, query, has, i < removed)
			}
		}
		x.remove(topic.Name, removed)
	}
	if !x.empty() {
		t.Error("nodes are left")
	}
}

func TestAnIndexLeavesOutTheTopicsOfOtherShops(t *testing.T) {
	var x index[int]
	name := func(shop int, rest string) string {
		return dest.AdvisoryTopic(fmt.Sprintf("Consumer.Queue.shop.%d.%s", shop, rest)).Name
	}
	for shop := range 1000 {
		x.add(name(shop, ">"), shop)
	}
	for _, rest := range []string{"orders", "*", ">"} {
		if found := x.collect(nil, name(7, rest)); !slices.Equal(found, []int{7}) {
			t.Errorf("%s: found %v", rest, found)
		}
	}
}
