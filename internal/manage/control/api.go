package control

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"

	"hopwire/internal/manage/allbrokers"
)

// APIServer is implemented by a subject whose control socket also serves the JSON API.
type APIServer interface {
	API() http.Handler
}

// Open implements allbrokers.API. A slave of a group answers the routes about all brokers itself,
// so the prefix of Master is not used.
func (c *Client) Open(ctx context.Context, path string, body []byte, accept string,
) (io.ReadCloser, error) {
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, c.base()+allbrokers.Prefix+path,
		bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", accept)
	r.Header.Set("Content-Type", "application/json")
	resp, err := c.do(r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxFailureBytes)) // the status is enough
	return nil, allbrokers.ProblemError(resp.StatusCode, text)
}

// SetLogin gives the client of a control socket a login, which the broker passes to other brokers.
func (c *Client) SetLogin(user, password string) { c.login = url.UserPassword(user, password) }
