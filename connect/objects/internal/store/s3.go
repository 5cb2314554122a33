// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/connect"
	"gregor/connect/internal/remote"
	"gregor/internal/base/objstore"
	"gregor/internal/cloudstore/s3"
)

const lastOffsetKey = "Gregor-Last-Offset" // x-amz-meta-gregor-last-offset

type s3Store struct {
	client       *s3.Client
	transport    *http.Transport
	bucket, root string
	naming       Naming
	partSize     int64
	conditional  bool
	tagging      tagging
}

// CheckEndpoint is a connect.Setting.Check.
func CheckEndpoint(address string) error {
	if u, err := url.Parse(address); err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || len(u.Path) > 1 {
		return errors.New("must be http://HOST[:PORT] or https://HOST[:PORT], without a path")
	}
	return nil
}

// OpenS3 returns the store in s3.bucket.name.
func OpenS3(ctx context.Context, c connect.Config, naming Naming) (_ Store, err error) {
	s := &s3Store{
		bucket: c.String("s3.bucket.name"), root: strings.Trim(c.String("topics.dir"), "/"), naming: naming,
		partSize: c.Int64("s3.part.size"), conditional: c.Bool("enable.conditional.writes"),
	}
	if s.tagging, err = newTagging(c); err != nil {
		return nil, err
	}
	if err := s.connect(c, connect.AccessFrom(ctx)); err != nil {
		return nil, err
	}
	// A wrong bucket or key shows now, not when the first file is due.
	if _, err := s.List(ctx, connect.TopicPartition{}, "", 0); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *s3Store) connect(c connect.Config, access connect.Access) error {
	encryption, err := s3.Encryption(c.String("s3.ssea.name"), c.String("s3.sse.kms.key.id"), c.String("s3.sse.customer.key"))
	if err != nil {
		return connect.InvalidSetting("s3.sse.customer.key", "%v", err)
	}
	if s.transport, err = remote.Transport(withSilenceLimit(access, c.Millis(TimeoutSetting)), c); err != nil {
		return err
	}
	s.transport.MaxIdleConnsPerHost = s.MaxRequests()
	if proxy, err := url.Parse(c.String("s3.proxy.url")); err == nil && proxy.Host != "" {
		if c.Has("s3.proxy.user") {
			proxy.User = url.UserPassword(c.String("s3.proxy.user"), c.String("s3.proxy.password"))
		}
		s.transport.Proxy = http.ProxyURL(proxy)
		if s.transport.TLSClientConfig, err = tunnelTLS(c, access); err != nil {
			return err
		}
	}
	options := s3.Options{
		Endpoint: c.String("store.url"), Region: c.String("s3.region"), Bucket: s.bucket, CannedACL: c.String("s3.acl.canned"),
		Retries: c.Int("s3.part.retries"), Transport: s.transport, Encryption: encryption,
	}
	if c.Has("s3.path.style.access.enabled") {
		options.PathStyle = new(c.Bool("s3.path.style.access.enabled"))
	}
	if options.Credentials, err = s3Credentials(c, access, s.transport); err != nil {
		return err
	}
	s.client, err = s3.New(options)
	return err
}

// tunnelTLS is for connections through a proxy, which the transport secures by itself, with one configuration for all hosts.
func tunnelTLS(c connect.Config, access connect.Access) (*tls.Config, error) {
	endpoint, err := url.Parse(c.String("store.url"))
	if err != nil {
		return nil, err
	}
	config, err := remote.TLS(access, c, "", "")
	if err != nil {
		return nil, err
	}

	config.VerifyConnection = func(state tls.ConnectionState) error {
		host := cmp.Or(state.ServerName, endpoint.Hostname()) // An IP address is not sent as a server's name.
		ofHost, err := remote.TLS(access, c, "", host)
		if err != nil {
			return err
		}
		return ofHost.VerifyConnection(state)
	}
	return config, nil
}

// s3Credentials asks a metadata service only if the configuration or a profile says so, and then within the worker's access rules.
func s3Credentials(c connect.Config, access connect.Access, transport *http.Transport) (*credentials.Credentials, error) {
	if c.Has("aws.access.key.id") {
		return credentials.NewStaticV4(c.String("aws.access.key.id"), c.String("aws.secret.access.key"), c.String("aws.session.token")), nil
	}
	if err := access.CheckInherited("AWS credentials"); err != nil {
		return nil, connect.InvalidSetting("aws.access.key.id", "it is required, because %v", err)
	}

	chain, err := s3.InheritedCredentials(c.Bool("gregor.aws.role"), c.String("s3.region"), transport)
	if errors.Is(err, s3.ErrNoKeys) {
		return nil, connect.InvalidSetting("aws.access.key.id", "no credentials here, in AWS_ACCESS_KEY_ID or in ~/.aws/credentials; "+
			"for the role of an instance, a container or a service account, set gregor.aws.role=true")
	}
	return chain, err
}

// MaxRequests implements Concurrent.
func (*s3Store) MaxRequests() int { return 64 }

// Claim has nothing to do: two owners begin their next object at the same offset, and only one can create it.
func (s *s3Store) Claim(context.Context, connect.TopicPartition) error { return nil }

func (s *s3Store) key(o Object) string { return path.Join(s.root, o.Dir, s.naming.name(o)) }

func (s *s3Store) explain(action, key string, err error) error {
	if err == nil {
		return nil
	}
	status := minio.ToErrorResponse(err).StatusCode
	switch err = fmt.Errorf("%s s3://%s/%s: %w", action, s.bucket, key, err); status {
	case http.StatusForbidden:
		return connect.Permanent(err)
	case http.StatusConflict:
		return fmt.Errorf("another task may be writing the object: %w", err)
	case http.StatusPreconditionFailed:
		return fmt.Errorf("another task or an earlier attempt has written the object: %w", err)
	case http.StatusNotImplemented:
		return fmt.Errorf("%w (the server may need enable.conditional.writes=false)", err)
	}
	return err
}

// scan visits the objects with a prefix whose keys sort behind after, until visit returns false.
func (s *s3Store) scan(ctx context.Context, prefix, after string, visit func(fileInfo) bool) error {
	isLast := func(info minio.ObjectInfo) bool { return !visit(fileInfo{path.Base(info.Key), info.LastModified}) }
	next, err := s.client.Scan(ctx, prefix, after, func(response []minio.ObjectInfo) bool { return slices.ContainsFunc(response, isLast) })

	// A visit that has ended also refuses all later names. If it accepts next, the store has listed that name too late.
	if err == nil && next != "" && !isLast(minio.ObjectInfo{Key: next}) {
		err = connect.Permanent(objstore.Skipped(next))
	}
	return s.explain("list", path.Dir(prefix), err)
}

func (s *s3Store) List(ctx context.Context, p connect.TopicPartition, dir string, offset int64) (Listing, error) {
	scan := func(after string, visit func(fileInfo) bool) error {
		if after != "" {
			after = path.Join(s.root, dir, after)
		}
		return s.scan(ctx, path.Join(s.root, dir, s.naming.prefix(p)), after, visit)
	}
	return search{naming: s.naming, partition: p, dir: dir, scan: scan}.around(offset)
}

func (s *s3Store) Marks(ctx context.Context, dir string) (names []string, _ error) {
	err := s.scan(ctx, path.Join(s.root, dir)+"/", "", func(f fileInfo) bool {
		names = append(names, f.name)
		return true
	})
	return names, err
}

func (s *s3Store) Mark(ctx context.Context, dir, name string) error {
	return s.putWhole(ctx, path.Join(s.root, dir, name), io.NewSectionReader(strings.NewReader(""), 0, 0), s.client.PutOptions())
}

func (s *s3Store) LastOffset(ctx context.Context, o Object) (int64, error) {
	info, err := s.client.StatObject(ctx, s.bucket, s.key(o), minio.StatObjectOptions{ServerSideEncryption: s.client.CustomerKey()})
	if last, err := strconv.ParseInt(info.Metadata.Get("X-Amz-Meta-"+lastOffsetKey), 10, 64); err == nil {
		return last, nil
	}
	return Unknown, s.explain("read the metadata of", s.key(o), err)
}

func (s *s3Store) Get(ctx context.Context, o Object, to io.Writer) error {
	content, _, _, err := s.client.GetObject(ctx, s.bucket, s.key(o), minio.GetObjectOptions{ServerSideEncryption: s.client.CustomerKey()})
	if err != nil {
		return s.explain("read", s.key(o), err)
	}
	defer content.Close()

	_, err = io.Copy(to, content)
	return s.explain("read", s.key(o), err)
}

func (s *s3Store) Put(ctx context.Context, o Object, content *io.SectionReader) error {
	options := s.client.PutOptions()
	options.UserMetadata[lastOffsetKey] = strconv.FormatInt(o.Last, 10)
	if s.tagging.required {
		options.UserTags = s.tagging.of(o)
	}
	var err error
	if content.Size() > s.partSize {
		err = s.explain("write", s.key(o), s.putParts(ctx, o, content, options))
	} else {
		err = s.putWhole(ctx, s.key(o), content, s.ifAbsent(o, options))
	}
	if err != nil || !s.tagging.enabled || s.tagging.required {
		return err
	}
	return s.tagAfterwards(ctx, o)
}

func (s *s3Store) putWhole(ctx context.Context, key string, content *io.SectionReader, options minio.PutObjectOptions) error {
	return s.explain("write", key, s.client.PutWhole(ctx, key, content, options))
}

func (s *s3Store) ifAbsent(o Object, options minio.PutObjectOptions) minio.PutObjectOptions {
	if s.conditional && !o.Replace {
		options.SetMatchETagExcept("*")
	}
	return options
}

func (s *s3Store) putParts(ctx context.Context, o Object, content *io.SectionReader, options minio.PutObjectOptions) error {
	parts := func(yield func(*io.SectionReader, error) bool) {
		for at := int64(0); at < content.Size(); at += s.partSize {
			if !yield(io.NewSectionReader(content, at, min(s.partSize, content.Size()-at)), nil) {
				return
			}
		}
	}
	return s.client.PutParts(ctx, s.key(o), parts, options, s.ifAbsent(o, minio.PutObjectOptions{}))
}

func (s *s3Store) Close() error {
	s.transport.CloseIdleConnections()
	return nil
}
