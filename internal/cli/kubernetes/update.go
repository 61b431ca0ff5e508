package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// GuardUpdate returns an error if a rolling update of the pod's StatefulSet could cost a replicated
// group its majority. replicas is the number of pods after the update.
//
// An update waits only for the pods of a higher number and ignores the disruption budget. So while
// one pod is down, it would stop a second one. A group without a majority has nothing to lose, and
// a paused update stops no pod. The chart's template hopwire.guardMajority has the same rule.
func (p *Pod) GuardUpdate(ctx context.Context, replicas int) error {
	var set struct {
		Spec struct {
			Replicas       int
			UpdateStrategy struct{ RollingUpdate struct{ Partition int } }
		}
	}
	namespace := "/namespaces/" + url.PathEscape(p.namespace)
	err := p.get(ctx, "/apis/apps/v1"+namespace+"/statefulsets/"+url.PathEscape(p.Set), &set)
	switch {
	case errors.Is(err, errNotFound): // this is the installation
		return nil
	case err != nil:
		return err
	case set.Spec.UpdateStrategy.RollingUpdate.Partition >= set.Spec.Replicas:
		return nil
	}
	staying := min(set.Spec.Replicas, replicas)
	var down []string
	for i := range staying {
		name := p.Set + "-" + strconv.Itoa(i)
		var pod struct {
			Status struct{ Conditions []condition }
		}
		err := p.get(ctx, "/api/v1"+namespace+"/pods/"+url.PathEscape(name), &pod)
		if err != nil && !errors.Is(err, errNotFound) {
			return err
		}
		if !slices.Contains(pod.Status.Conditions, condition{"Ready", "True"}) {
			down = append(down, name)
		}
	}
	if len(down) == 0 || 2*len(down) >= staying {
		return nil
	}
	return fmt.Errorf("%s is not ready, and the update would stop another pod of the group; wait for"+
		" it, or pause the update first: kubectl -n %s patch statefulset %s -p"+
		` '{"spec":{"updateStrategy":{"rollingUpdate":{"partition":99}}}}'`,
		strings.Join(down, " and "), p.namespace, p.Set)
}

// condition is an entry of a pod's status.
type condition struct{ Type, Status string }

// get reads an object of the API into to, as json.Unmarshal does.
func (p *Pod) get(ctx context.Context, path string, to any) error {
	text, err := p.request(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, to)
}
