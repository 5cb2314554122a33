// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/colinmarc/hdfs/v2"
	"github.com/jcmturner/gokrb5/v8/spnego"

	"gregor/connect"
	"gregor/connect/internal/remote"
)

// webHDFS uses the REST API of NameNodes or of HttpFS.
type webHDFS struct {
	transport *http.Transport
	options   hdfs.ClientOptions
	scheme    string
	active    int // index in options.Addresses
}

func openWebHDFS(c connect.Config, access connect.Access, options hdfs.ClientOptions, secure bool) (_ fileSystem, err error) {
	w := &webHDFS{options: options, scheme: "http"}
	if secure {
		w.scheme = "https"
	}
	w.transport, err = remote.Transport(withSilenceLimit(access, c.Millis(TimeoutSetting)), c)
	return w, err
}

// webResponse has the members of all responses that are used.
type webResponse struct {
	Boolean          bool
	FileStatuses     *fileStatuses
	DirectoryListing *struct {
		PartialListing   struct{ FileStatuses fileStatuses }
		RemainingEntries int
	}
	RemoteException struct{ Exception, Message string }
	status          int
	location        string
}

type fileStatuses struct {
	FileStatus []struct {
		PathSuffix       string
		ModificationTime int64
	}
}

// isFromInactiveNameNode reports whether the NameNode is on standby, an observer, or still starting.
func (r webResponse) isFromInactiveNameNode() bool {
	inactive := []string{"StandbyException", "ObserverRetryOnActiveException", "RetriableException"}
	return slices.Contains(inactive, r.RemoteException.Exception)
}

// call tries the NameNodes until the active one answers.
func (w *webHDFS) call(ctx context.Context, method, name, query string) (webResponse, error) {
	return w.callWith(ctx, method, name, query, transfer{})
}

// transfer is the content of a file that a request sends or receives.
type transfer struct {
	from *io.SectionReader
	to   io.Writer
}

func (w *webHDFS) callWith(ctx context.Context, method, name, query string, content transfer) (r webResponse, err error) {
	if w.options.KerberosClient == nil {
		query += "&user.name=" + url.QueryEscape(w.options.User)
	}
	for range w.options.Addresses {
		r, err = w.send(ctx, method, w.scheme+"://"+w.options.Addresses[w.active]+"/webhdfs/v1"+escapePath(name)+"?"+query, content)
		hasReceived := content.to != nil && r.status == http.StatusOK
		if hasReceived || (r.status != 0 && !errors.Is(err, os.ErrDeadlineExceeded) && !r.isFromInactiveNameNode()) {
			break
		}
		w.active = (w.active + 1) % len(w.options.Addresses)
	}
	return r, err
}

func escapePath(name string) string {
	return strings.NewReplacer("%2F", "/", "+", "%20").Replace(url.QueryEscape(name))
}

func (w *webHDFS) send(ctx context.Context, method, address string, content transfer) (r webResponse, _ error) {
	req, err := http.NewRequestWithContext(ctx, method, address, nil)
	if err != nil {
		return r, err
	}
	req.Header.Set("X-XSRF-HEADER", "gregor") // dfs.webhdfs.rest-csrf.enabled requires it.
	if content.from != nil {
		req.Body = io.NopCloser(content.from)
		req.ContentLength = content.from.Size()
		req.Header.Set("Content-Type", "application/octet-stream")
	}
	query := req.URL.Query()
	what := fmt.Sprintf("%s %s%s", query.Get("op"), req.URL.Host, req.URL.Path) // The delegation token is left out.
	if w.options.KerberosClient != nil && !query.Has("delegation") {
		if err := spnego.SetSPNEGOHeader(w.options.KerberosClient, req, "HTTP/"+req.URL.Hostname()); err != nil {
			return r, fmt.Errorf("%s: %w", what, err)
		}
	}
	resp, err := w.transport.RoundTrip(req)
	if err != nil {
		return r, fmt.Errorf("%s: %w", what, err)
	}
	defer resp.Body.Close()
	r.status = resp.StatusCode
	r.location = resp.Header.Get("Location")
	if content.to != nil && r.status == http.StatusOK {
		_, err = io.Copy(content.to, resp.Body)
		return r, err
	}

	err = json.NewDecoder(io.LimitReader(resp.Body, 512<<20)).Decode(&r)
	message, _, _ := strings.Cut(r.RemoteException.Message, "\n")
	switch {
	case r.RemoteException.Exception == "FileNotFoundException":
		return r, fmt.Errorf("%s: %w", what, fs.ErrNotExist)
	case r.RemoteException.Exception == "AccessControlException":
		return r, fmt.Errorf("%s: %s %s: %w", what, resp.Status, message, fs.ErrPermission)
	case r.status == http.StatusUnauthorized:
		return r, connect.Permanent(fmt.Errorf("%s: the credentials were refused; check hdfs.authentication.kerberos and hdfs.user", what))
	case r.status >= http.StatusBadRequest:
		return r, fmt.Errorf("%s: %s %s", what, resp.Status, message)
	case r.status == http.StatusOK && err != nil:
		return r, fmt.Errorf("%s: the response is not WebHDFS: %w", what, err)
	}
	return r, nil
}

// read follows a NameNode to a DataNode. HttpFS sends the content itself.
func (w *webHDFS) read(ctx context.Context, name string, to io.Writer) error {
	r, err := w.callWith(ctx, http.MethodGet, name, "op=OPEN", transfer{to: to})
	if err != nil || r.status == http.StatusOK {
		return err
	}
	if w.scheme == "https" && !strings.HasPrefix(r.location, "https://") {
		return errors.New("the response to OPEN names no DataNode with TLS")
	}

	r, err = w.send(ctx, http.MethodGet, r.location, transfer{to: to})
	if err == nil && r.status != http.StatusOK {
		return fmt.Errorf("the response to OPEN has status %d", r.status)
	}
	return err
}

func (w *webHDFS) list(ctx context.Context, dir, prefix string, visit func(fileInfo)) error {
	r, err := w.call(ctx, http.MethodGet, dir, "op=LISTSTATUS")
	if err != nil {
		return err
	}
	if r.FileStatuses == nil {
		return errors.New("the response to LISTSTATUS has no listing")
	}
	for _, f := range r.FileStatuses.FileStatus {
		if strings.HasPrefix(f.PathSuffix, prefix) {
			visit(fileInfo{f.PathSuffix, time.UnixMilli(f.ModificationTime)})
		}
	}
	return nil
}

func (w *webHDFS) listAfter(ctx context.Context, dir, prefix, after string, visit func(fileInfo) bool) error {
	for {
		r, err := w.call(ctx, http.MethodGet, dir, "op=LISTSTATUS_BATCH&startAfter="+url.QueryEscape(after))
		if r.status == http.StatusBadRequest { // Hadoop before 2.8 and some gateways lack the operation.
			return errors.ErrUnsupported
		} else if err != nil {
			return err
		}
		if r.DirectoryListing == nil {
			return errors.New("the response to LISTSTATUS_BATCH has no listing")
		}
		page := r.DirectoryListing.PartialListing.FileStatuses.FileStatus
		for _, f := range page {
			if f.PathSuffix <= after { // A gateway has changed or dropped startAfter.
				return errors.ErrUnsupported
			}
			if !strings.HasPrefix(f.PathSuffix, prefix) || !visit(fileInfo{f.PathSuffix, time.UnixMilli(f.ModificationTime)}) {
				return nil
			}
			after = f.PathSuffix
		}
		if r.DirectoryListing.RemainingEntries == 0 {
			return nil
		}
		if len(page) == 0 {
			return errors.ErrUnsupported
		}
	}
}

// change makes a call that answers true on success.
func (w *webHDFS) change(ctx context.Context, name, query string) error {
	r, err := w.call(ctx, http.MethodPut, name, query)
	if err == nil && !r.Boolean {
		return fmt.Errorf("the NameNode refused %s for %s", query, name)
	}
	return err
}

func (w *webHDFS) mkdirAll(ctx context.Context, dir string) error {
	return w.change(ctx, dir, "op=MKDIRS")
}

func (w *webHDFS) rename(ctx context.Context, from, to string) error {
	return w.change(ctx, from, "op=RENAME&destination="+escapePath(to))
}

func (w *webHDFS) removeAll(ctx context.Context, dir string) error {
	_, err := w.call(ctx, http.MethodDelete, dir, "op=DELETE&recursive=true")
	return err
}

func (w *webHDFS) create(ctx context.Context, name string, content *io.SectionReader) error {
	// A gateway may ignore createparent, so the directory is checked as well.
	if err := w.list(ctx, path.Dir(name), "", func(fileInfo) {}); err != nil {
		return err
	}
	r, err := w.call(ctx, http.MethodPut, name, "op=CREATE&createparent=false")
	if err != nil {
		return err
	}
	if r.status != http.StatusTemporaryRedirect || !strings.HasPrefix(r.location, w.scheme) {
		return fmt.Errorf("create %s: expected a redirect to a DataNode by %s, got status %d", name, w.scheme, r.status)
	}
	if r, err = w.send(ctx, http.MethodPut, r.location, transfer{from: content}); err == nil && r.status != http.StatusCreated {
		return fmt.Errorf("create %s: the DataNode answered with status %d", name, r.status)
	}
	return err
}

func (w *webHDFS) Close() error {
	w.transport.CloseIdleConnections()
	logOut(w.options)
	return nil
}
