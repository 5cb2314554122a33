// SPDX-License-Identifier: Apache-2.0

// Package linksource reads the source of a link, which is Kafka or Gregor, with a client. It implements
// link.Source, and is passed to the node because a broker links no client. It never writes to a source.
package linksource

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/link"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/javalogin"
	"gregor/internal/diagnose/linkstatus"
)

// Open returns the source that a file of Java's client properties describes. The file is read again while the link
// runs, so that a new password or address needs no restart.
func Open(file string) link.Source {
	return openFile(file, javalogin.Direct())
}

func openFile(file string, web *http.Client) *source {
	options := func(p client.Properties) ([]kgo.Opt, error) {
		login, err := javalogin.New(web)(p)
		if err != nil {
			return nil, err
		}
		options, err := p.Options(io.Discard)
		return append(options, login...), err
	}
	return &source{file: file, options: options, read: readFile}
}

// OpenWith returns a source that is reached with the given options. It is for simulations.
func OpenWith(options []kgo.Opt) link.Source {
	return &source{
		file:    "the source's options",
		options: func(client.Properties) ([]kgo.Opt, error) { return options, nil },
		read:    func(string) (client.Properties, error) { return client.Properties{}, nil },
	}
}

func readFile(file string) (client.Properties, error) {
	if file == "" {
		return nil, errors.New("gregor.link.sources.dir is not set. Set it on every broker to a directory with a file NAME.properties for each link")
	}
	p, err := client.Load(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s does not exist. Every broker needs this file, with bootstrap.servers and the credentials for the source", file)
	}
	return p, err
}

// rereadAfter is how long the content of the file is trusted.
const rereadAfter = time.Second

// source is safe for concurrent use.
type source struct {
	file    string
	read    func(file string) (client.Properties, error)
	options func(client.Properties) ([]kgo.Opt, error)

	mu         sync.Mutex // guards the rest; a leaf
	connection *connection
	properties client.Properties // as the file had them when the connection was made
	readAt     time.Time
	closed     bool
	closing    sync.WaitGroup
}

// connection is a client that counts its connections to each broker.
type connection struct {
	*kgo.Client
	dials  sync.Map    // *atomic.Int64 by broker
	failed atomic.Bool // no broker has answered, so certificates and secrets are to be read again
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (c *connection) OnBrokerConnect(b kgo.BrokerMetadata, _ time.Duration, _ net.Conn, _ error) {
	c.dialsOf(b.NodeID).Add(1)
}

func (c *connection) dialsOf(broker int32) *atomic.Int64 {
	n, ok := c.dials.Load(broker)
	if !ok {
		n, _ = c.dials.LoadOrStore(broker, new(atomic.Int64))
	}
	return n.(*atomic.Int64)
}

// connect returns the client for the present content of the file.
func (s *source) connect() (*connection, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, kgo.ErrClientClosed
	}
	if s.connection != nil && time.Since(s.readAt) < rereadAfter {
		return s.connection, nil
	}
	p, err := s.read(s.file)
	if err != nil {
		return nil, err
	}
	s.readAt = time.Now()
	if s.connection != nil && !s.connection.failed.Load() && maps.Equal(p, s.properties) {
		return s.connection, nil
	}
	s.retire()
	s.properties = maps.Clone(p)
	if p["client.id"] == "" {
		p["client.id"] = "gregor-link"
	}
	options, err := s.options(p)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.file, err)
	}
	c := &connection{}
	// The link repeats what fails, and must see the reason meanwhile.
	limits := []kgo.Opt{kgo.RequestRetries(3), kgo.RetryTimeout(5 * time.Second), kgo.WithHooks(c)}
	if c.Client, err = kgo.NewClient(append(options[:len(options):len(options)], limits...)...); err != nil {
		return nil, fmt.Errorf("%s: %w", s.file, err)
	}
	s.connection = c
	return c, nil
}

// retire closes the client in the background; mu is held.
func (s *source) retire() {
	if old := s.connection; old != nil {
		s.closing.Go(old.Close)
	}
	s.connection = nil
}

func (s *source) Close() {
	s.mu.Lock()
	s.closed = true
	s.retire()
	s.mu.Unlock()
	s.closing.Wait()
}

// explain adds the next step to the error of a request.
func (s *source) explain(err error) error {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, unreachable := errors.AsType[*net.OpError](err)
	_, closed := errors.AsType[*kgo.ErrFirstReadEOF](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.SaslAuthenticationFailed), errors.Is(err, kerr.UnsupportedSaslMechanism),
		errors.Is(err, kerr.IllegalSaslState):
		return fmt.Errorf("the source refuses the credentials (%w). Check sasl.mechanism and sasl.jaas.config in %s", err, s.file)
	case untrusted:
		return fmt.Errorf("the source's certificate is not trusted (%w). Check ssl.truststore.location in %s", err, s.file)
	case closed, errors.Is(err, io.EOF):
		return fmt.Errorf("the source has closed the connection (%w). If it is running, check security.protocol in %s", err, s.file)
	case unreachable, errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the source does not answer (%w). Check that it runs, bootstrap.servers in %s, and that this broker reaches the addresses that the source advertises",
			err, s.file)
	}
	return fmt.Errorf("the request to the source has failed (%w). Check the source, and %s", err, s.file)
}

// refusal returns the error for a code of the source, which names the missing right if that is the reason.
func refusal(code int16, right string) error {
	switch err := kerr.ErrorForCode(code); {
	case errors.Is(err, kerr.GroupAuthorizationFailed) && right == "Describe":
		return &client.Error{Err: err, Text: "The link's user lacks the permission Describe on it in the source, or Read in Kafka 0.11. Add that ACL there."}
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.GroupAuthorizationFailed):
		return &client.Error{Err: err, Text: "The link's user lacks the permission " + right + " on it in the source. Add that ACL there."}
	default:
		return err
	}
}

func (s *source) Links(ctx context.Context) ([]linkstatus.Link, error) {
	c, err := s.connect()
	if err != nil {
		return nil, err
	}
	versions, err := admin.ReadVersions(ctx, c)
	if err != nil {
		return nil, s.explain(err)
	}
	if !versions.Has(kmsg.DescribeLogDirs, logDirsWithTags) {
		return nil, link.ErrNoLinks
	}

	resp, err := admin.AskLinks(ctx, c.Client, linkstatus.Request{Action: linkstatus.Mirrors, Ends: true})
	switch {
	case errors.Is(err, admin.ErrNoLinks):
		return nil, link.ErrNoLinks
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nil, &client.Error{Err: err, Text: "The link's user lacks the permission Describe on the source's cluster. Add that ACL there."}
	case err != nil:
		return nil, s.explain(err)
	}
	return resp.Links, nil
}

func (s *source) Access(ctx context.Context) (*linkstatus.Access, error) {
	c, err := s.connect()
	if err != nil {
		return nil, err
	}
	access, err := admin.ReadAccess(ctx, c.Client)
	return access, s.explain(err)
}
