// SPDX-License-Identifier: Apache-2.0

package restcatalog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"gregor/connect"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/internal/base/bytesize"
)

// maxAnswerBytes is the size of the metadata of a table with tens of thousands of snapshots.
const maxAnswerBytes = 32 << 20

// statusTokenExpired is the protocol's own status for a token that is too old.
const statusTokenExpired = 419

// permanent is an error that trying again does not remove.
type permanent struct{ error }

func (p permanent) Unwrap() error { return p.error }

func (permanent) Is(target error) bool { return target == metadata.ErrUnsupported }

// statusError is an answer that is not a success.
type statusError struct {
	status int
	text   string
	// isFromCatalog is set if the body was the protocol's error. Otherwise a proxy may have answered.
	isFromCatalog bool
}

func (e *statusError) Error() string { return e.text }

// statusOf returns the status with which the catalog itself has refused a request, or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*statusError](err); ok && e.isFromCatalog {
		return e.status
	}
	return 0
}

// call is a request to the catalog.
type call struct {
	method, address string
	body            []byte
	// isCommit is set if the answer has no configuration of the table.
	isCommit bool
	// tableToken, if it is set, is tried before the connector's own login.
	tableToken string
}

func (c *Catalog) request(ctx context.Context, method, address string, body []byte) ([]byte, error) {
	return c.perform(ctx, call{method: method, address: address, body: body})
}

// perform returns the body of a successful answer of the catalog.
func (c *Catalog) perform(ctx context.Context, q call) ([]byte, error) {
	for isRepeat := false; ; isRepeat = true {
		r, err := http.NewRequestWithContext(ctx, q.method, q.address, bytes.NewReader(q.body))
		if err != nil {
			return nil, permanent{err}
		}
		if q.body != nil {
			r.Header.Set("Content-Type", "application/json")
		}
		if c.options.Vended {
			r.Header.Set("X-Iceberg-Access-Delegation", "vended-credentials")
		}
		c.addHeaders(r)
		secret, err := c.authorize(r, q)
		if err != nil {
			return nil, err
		}

		answer, err := c.send(r, secret)
		refusal, isRefused := errors.AsType[*statusError](err)
		isTokenRejected := isRefused && (refusal.status == http.StatusUnauthorized || refusal.status == statusTokenExpired)
		if q.tableToken != "" && (isTokenRejected || statusOf(err) == http.StatusForbidden) {
			q.tableToken = ""
			return c.perform(ctx, q)
		}
		if !isTokenRejected || c.options.OAuth == nil || isRepeat {
			return answer, err
		}
		c.tokens.forget(secret)
	}
}

// send makes one exchange. Its errors do not have the secret, even if the server quotes it.
func (c *Catalog) send(r *http.Request, secret string) ([]byte, error) {
	r.Header.Set("Accept", "application/json")
	r.Header.Set("User-Agent", "gregor")
	response, err := c.client.Do(r)
	if errors.Is(err, connect.ErrNotAllowed) {
		return nil, permanent{err}
	}
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	what := r.Method + " " + r.URL.String()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", what, err)
	case len(body) > maxAnswerBytes:
		return nil, permanent{fmt.Errorf("%s: the answer has more than %s; expire the table's snapshots", what, bytesize.Text(maxAnswerBytes))}
	case response.StatusCode/100 == 2:
		return body, nil
	}

	reason, isFromCatalog := parseReason(body)
	if secret != "" {
		reason = strings.ReplaceAll(reason, secret, "[hidden]")
	}
	reason = c.hideHeaders(reason)
	refusal := &statusError{status: response.StatusCode, isFromCatalog: isFromCatalog}
	refusal.text = fmt.Sprintf("%s: status %d", what, refusal.status)
	if reason != "" {
		refusal.text += fmt.Sprintf(": %.500q", reason)
	}
	return nil, classify(refusal)
}

// parseReason reads the error of a catalog, of a token endpoint or of AWS. Other bodies are not shown: the address may be that of a
// service which the connector's owner cannot reach.
func parseReason(body []byte) (reason string, isFromCatalog bool) {
	var ofCatalog struct {
		Error *struct{ Type, Message string }
	}
	if json.Unmarshal(body, &ofCatalog) == nil && ofCatalog.Error != nil {
		return strings.TrimPrefix(ofCatalog.Error.Type+": "+ofCatalog.Error.Message, ": "), true
	}

	var other struct {
		Error       string `json:"error"`
		Description string `json:"error_description"`
		Message     string `json:"message"`
	}
	if json.Unmarshal(body, &other) != nil {
		return "", false
	}
	return strings.Trim(other.Error+": "+cmp.Or(other.Description, other.Message), ": "), false
}

// classify marks the refusals that need a person, and names the next step.
func classify(e *statusError) error {
	switch e.status {
	case http.StatusUnauthorized, statusTokenExpired:
		return permanent{fmt.Errorf("%w; check the credentials for the catalog", e)}
	case http.StatusForbidden:
		return permanent{fmt.Errorf("%w; check the credentials for the catalog, and their permissions", e)}
	case http.StatusNotFound, http.StatusConflict, http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return e
	}

	switch e.status / 100 {
	case 3:
		return permanent{fmt.Errorf("%w; redirects are not followed, so name the final address", e)}
	case 4:
		return permanent{e}
	}
	return e
}
