// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/colinmarc/hdfs/v2"

	"gregor/connect"
	"gregor/internal/base/wait"
)

// rpcFiles uses Hadoop's RPC protocol. The client takes no contexts, so a call is cancelled by closing the connections.
type rpcFiles struct {
	client     *hdfs.Client
	options    hdfs.ClientOptions
	disconnect func()
	hangs      *hangs
	timeout    time.Duration
}

// hangs remembers the NameNodes that did not answer in time. The client passes over those that refuse a connection,
// but would wait for ever at one that accepts it. It is safe for concurrent use.
type hangs struct {
	shunFor time.Duration // is long enough to try all others

	mu    sync.Mutex
	total int
	last  map[string]time.Time // by address
}

func (h *hangs) add(address string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.total++
	h.last[address] = time.Now()
}

func (h *hangs) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.total
}

func (h *hangs) shuns(address string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Since(h.last[address]) < h.shunFor
}

type cancellableConn struct {
	net.Conn
	stop func() bool
}

func (c cancellableConn) Close() error {
	c.stop()
	return c.Conn.Close()
}

// limitDialers returns options whose connections end with ctx, and when a server is silent for timeout.
func limitDialers(ctx context.Context, options hdfs.ClientOptions, timeout time.Duration) (hdfs.ClientOptions, *hangs) {
	dial := func(network, address string, expired func()) (net.Conn, error) {
		conn, err := connect.AccessFrom(ctx).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return limitedConn{cancellableConn{conn, context.AfterFunc(ctx, func() { _ = conn.Close() })}, timeout, expired}, nil
	}
	options.DatanodeDialFunc = func(_ context.Context, network, address string) (net.Conn, error) {
		return dial(network, address, func() {})
	}
	hung := &hangs{shunFor: time.Duration(len(options.Addresses))*timeout + 10*time.Second, last: map[string]time.Time{}}
	options.NamenodeDialFunc = func(_ context.Context, network, address string) (net.Conn, error) {
		if hung.shuns(address) {
			return nil, fmt.Errorf("%s did not answer within %v (%s)", address, timeout, TimeoutSetting)
		}
		return dial(network, address, func() { hung.add(address) })
	}
	return options, hung
}

func openRPC(ctx context.Context, options hdfs.ClientOptions, timeout time.Duration) (fileSystem, error) {
	ctx, disconnect := context.WithCancel(ctx)
	options, hung := limitDialers(ctx, options, timeout)
	client, err := hdfs.NewClient(options)
	if err != nil {
		disconnect()
		return nil, err
	}
	return rpcFiles{client: client, options: options, disconnect: disconnect, hangs: hung, timeout: timeout}, nil
}

// call repeats a request whose NameNode hung. The client then finds that connection closed, and dials the next.
func (r rpcFiles) call(ctx context.Context, request func() error) (err error) {
	defer context.AfterFunc(ctx, r.disconnect)()
	for range len(r.options.Addresses) + 1 {
		before := r.hangs.count()
		err = request()
		if err == nil || r.hangs.count() == before {
			break
		}
	}
	return err
}

func (r rpcFiles) read(ctx context.Context, name string, to io.Writer) error {
	var f *hdfs.FileReader
	err := r.call(ctx, func() (err error) {
		f, err = r.client.Open(name)
		return err
	})
	if err != nil {
		return err
	}
	defer f.Close()

	return r.call(ctx, func() error { // A repeated call goes on where the last one ended.
		_, err := io.Copy(to, f)
		return err
	})
}

// list must begin at the directory's first name, because the client offers nothing else. It ends behind the prefix.
func (r rpcFiles) list(ctx context.Context, dir, prefix string, visit func(fileInfo)) error {
	return r.call(ctx, func() error {
		f, err := r.client.Open(dir)
		if err != nil {
			return err
		}
		defer f.Close()
		for {
			page, err := f.Readdir(pageNames)
			if errors.Is(err, io.EOF) && !errors.As(err, new(*os.PathError)) { // A broken connection is a PathError.
				return nil
			} else if err != nil {
				return err
			}
			for _, info := range page {
				if strings.HasPrefix(info.Name(), prefix) {
					visit(fileInfo{info.Name(), info.ModTime()})
				} else if info.Name() > prefix {
					return nil
				}
			}
		}
	})
}

func (r rpcFiles) mkdirAll(ctx context.Context, dir string) error {
	return r.call(ctx, func() error { return r.client.MkdirAll(dir, 0o755) })
}

func (r rpcFiles) removeAll(ctx context.Context, dir string) error {
	return r.call(ctx, func() error { return r.client.RemoveAll(dir) })
}

func (r rpcFiles) create(ctx context.Context, name string, content *io.SectionReader) error {
	var w *hdfs.FileWriter
	if err := r.call(ctx, func() (err error) {
		w, err = r.client.Create(name)
		return err
	}); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, r.disconnect)()
	if _, err := io.Copy(w, content); err != nil {
		return errors.Join(err, w.Close())
	}
	// The NameNode completes the file once the DataNodes have reported its last block.
	replicating := func(err error) bool { return errors.Is(err, hdfs.ErrReplicating) }
	completing, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	if err := wait.Retry(completing, wait.Backoff{First: 5 * time.Millisecond, Longest: time.Second}, replicating, w.Close); err != nil {
		return fmt.Errorf("complete %s: %w", name, err)
	}
	return nil
}

func (r rpcFiles) rename(ctx context.Context, from, to string) error {
	return r.call(ctx, func() error { return r.client.Rename(from, to) })
}

func (r rpcFiles) Close() error {
	r.disconnect()
	_ = r.client.Close() // Its connection is closed already.
	logOut(r.options)
	return nil
}
