// Package kubernetes makes the Kubernetes API requests that a broker in a StatefulSet needs: it
// reads the number of replicas, and labels its own pod. Before an update, it also reads which pods
// are ready. It uses the pod's service account.
package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/rungroup"
)

// AccountDir is where Kubernetes mounts a pod's service account.
const AccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

const (
	requestTimeout   = 5 * time.Second
	maxResponseBytes = 4 << 20
)

// Pod is the pod in which this process runs.
type Pod struct {
	Name    string
	Set     string // the name of its StatefulSet
	Ordinal int

	namespace string
	account   string
	api       string
	client    *http.Client
}

var podName = regexp.MustCompile(`^(.+)-(\d{1,4})$`)

// Find identifies the pod by its environment, and by the service account in a directory.
func Find(getenv func(string) string, account string) (*Pod, error) {
	name := podName.FindStringSubmatch(getenv("POD_NAME"))
	host := getenv("KUBERNETES_SERVICE_HOST")
	switch {
	case host == "":
		return nil, errors.New("KUBERNETES_SERVICE_HOST is not set, so this is not a pod")
	case name == nil:
		return nil, fmt.Errorf("POD_NAME is %.80q; set it to metadata.name of a StatefulSet's pod",
			getenv("POD_NAME"))
	}
	namespace, err := os.ReadFile(filepath.Join(account, "namespace"))
	authority, missing := os.ReadFile(filepath.Join(account, "ca.crt"))
	if err := cmp.Or(err, missing); err != nil {
		return nil, fmt.Errorf("%w; set automountServiceAccountToken", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		return nil, fmt.Errorf("%s has no certificate", filepath.Join(account, "ca.crt"))
	}
	ordinal, _ := strconv.Atoi(name[2]) // at most four digits
	return &Pod{Name: name[0], Set: name[1], Ordinal: ordinal, account: account,
		namespace: strings.TrimSpace(string(namespace)),
		api:       "https://" + net.JoinHostPort(host, cmp.Or(getenv("KUBERNETES_SERVICE_PORT"), "443")),
		client: &http.Client{Timeout: requestTimeout, Transport: &http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}}, nil
}

// errNotFound is the API's answer for an object that does not exist.
var errNotFound = errors.New("404 Not Found")

// errDenied is wrapped by the error for a request that the service account may not make.
var errDenied = errors.New("allow this in the role of the pod's service account")

func (p *Pod) request(ctx context.Context, method, path string, patch []byte) ([]byte, error) {
	token, err := os.ReadFile(filepath.Join(p.account, "token")) // Kubernetes replaces it regularly
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, method, p.api+path, bytes.NewReader(patch))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	if patch != nil {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := p.client.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	case http.StatusNotFound:
		return nil, fmt.Errorf("%s %s: %w", method, path, errNotFound)
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("%s %s: %s; %w", method, path, response.Status, errDenied)
	}
	return nil, fmt.Errorf("%s %s: %s", method, path, response.Status)
}

// Successors returns the pods that remain if this one is being removed by a scale-in. It returns
// none if the pod will be restarted, or if the whole StatefulSet is stopped or deleted. If the API
// does not answer, it returns the error together with all pods of a lower ordinal.
//
// If the API denies the request, Successors returns the error and no pods. That happens during an
// uninstall, because the role and the service account are deleted before the pods have stopped.
func (p *Pod) Successors(ctx context.Context) ([]string, error) {
	var scale struct{ Spec struct{ Replicas int } }
	text, err := p.request(ctx, http.MethodGet, "/apis/apps/v1/namespaces/"+
		url.PathEscape(p.namespace)+"/statefulsets/"+url.PathEscape(p.Set)+"/scale", nil)
	if err == nil {
		err = json.Unmarshal(text, &scale)
	}
	staying := scale.Spec.Replicas
	switch {
	case errors.Is(err, errNotFound), err == nil && p.Ordinal < staying:
		return nil, nil
	case errors.Is(err, errDenied):
		return nil, err
	case err != nil:
		staying = p.Ordinal
	}
	var names []string
	for i := range staying {
		names = append(names, p.Set+"-"+strconv.Itoa(i))
	}
	return names, err
}

// Label sets a label of the pod.
func (p *Pod) Label(ctx context.Context, name, value string) error {
	patch, _ := json.Marshal(map[string]map[string]map[string]string{ // strings cannot fail
		"metadata": {"labels": {name: value}}})
	_, err := p.request(ctx, http.MethodPatch, "/api/v1/namespaces/"+url.PathEscape(p.namespace)+
		"/pods/"+url.PathEscape(p.Name), patch)
	return err
}

// The intervals at which KeepRole polls isMaster, and retries a failed request.
const (
	rolePeriod  = 100 * time.Millisecond
	retryPeriod = time.Second
)

// KeepRole sets a label to "master" while isMaster is true, and to "standby" otherwise, until ctx
// ends. It always sets the label at the start, because a restarted container inherits its pod's
// labels. report is called with each new value, and with each error that differs from the last.
func (p *Pod) KeepRole(ctx context.Context, label string, isMaster func() bool,
	report func(role string, err error)) {
	var set, failure string
	for {
		role, pause := "standby", rolePeriod
		if isMaster() {
			role = "master"
		}
		if role != set {
			switch err := p.Label(ctx, label, role); {
			case ctx.Err() != nil:
			case err == nil:
				set, failure = role, ""
				report(role, nil)
			default:
				set, pause = "", retryPeriod // the request may have been executed
				if err.Error() != failure {
					report(role, err)
				}
				failure = err.Error()
			}
		}
		if rungroup.Sleep(ctx, pause) != nil {
			return
		}
	}
}
