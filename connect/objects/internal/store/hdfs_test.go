// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/colinmarc/hdfs/v2"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

func TestCheckHDFSURL(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]bool{
		"hdfs://nn:8020/data": true, "HDFS://service": true, "webhdfs://a,b": true, "swebhdfs://nn": true,
		"nn:8020": false, "http://nn": false, "hdfs:///data": false, "hdfs://,": false, "hdfs://ann@nn": false, "webhdfs://nn?x": false,
	} {
		if err := CheckHDFSURL(url); (err == nil) != want {
			t.Errorf("%s: %v, want accepted: %t", url, err, want)
		}
	}
}

func TestNameNodes(t *testing.T) {
	t.Parallel()
	conf := connect.Config{
		"dfs.ha.namenodes.ha":            "x, y",
		"dfs.namenode.rpc-address.ha.x":  "x:1",
		"dfs.namenode.rpc-address.ha.y":  "y:1",
		"dfs.namenode.http-address.ha.x": "x:2",
		"dfs.namenode.http-address.ha.y": "y:2",
		"dfs.namenode.rpc-address.one":   "z:3",
	}
	for url, want := range map[string][]string{
		"hdfs://nn/data":  {"nn:8020"},
		"webhdfs://nn":    {"nn:9870"},
		"swebhdfs://nn":   {"nn:9871"},
		"hdfs://a:1, b":   {"a:1", "b:8020"},
		"hdfs://[::1]":    {"[::1]:8020"},
		"hdfs://ha":       {"x:1", "y:1"},
		"webhdfs://ha":    {"x:2", "y:2"},
		"hdfs://one/data": {"z:3"},
	} {
		scheme, authority, _ := splitHDFSURL(url)
		if got := nameNodes(scheme, authority, conf); !slices.Equal(got, want) {
			t.Errorf("NameNodes of %s = %q, want %q", url, got, want)
		}
	}
}

func TestOpenHDFSRefuses(t *testing.T) {
	t.Parallel()
	empty, secured, forbidden := t.TempDir(), t.TempDir(), t.TempDir()
	site := "<configuration><property><name>hadoop.security.authentication</name><value>kerberos</value></property></configuration>"
	assert.NoError(t, os.WriteFile(filepath.Join(secured, "core-site.xml"), []byte(site), 0o600))
	address := serve(t, http.NotFoundHandler()).Listener.Addr().String()
	access := connect.AccessFrom(reachingOnly(t))
	access.Forbidden = []string{forbidden}
	keytab := filepath.Join(forbidden, "keytab")
	for _, c := range []struct {
		name     string
		settings connect.Config
		want     string
	}{
		{"no site files", connect.Config{"hadoop.conf.dir": empty}, "neither core-site.xml nor hdfs-site.xml"},
		{"forbidden site files", connect.Config{"hadoop.conf.dir": forbidden}, "the server's own data"},
		{"no login", connect.Config{"hadoop.conf.dir": secured}, "requires Kerberos"},
		{"forbidden keytab", connect.Config{"hdfs.authentication.kerberos": "true", "connect.hdfs.keytab": keytab}, "the server's own data"},
		{"unreachable NameNode", connect.Config{"hdfs.user": "ann"}, address + " is unreachable"},
	} {
		_, err := OpenHDFS(connect.WithAccess(t.Context(), access), c.settings.With("hdfs.url", "hdfs://"+address), testNaming)
		wantError(t, c.name, err, c.want)
	}
}

// silentServers returns a context whose connections are accepted and read but never answered, and the addresses that were dialled.
func silentServers(t *testing.T) (context.Context, func() []string) {
	var mu sync.Mutex
	var dialled []string
	ctx := connect.WithAccess(t.Context(), connect.Access{Dial: func(_ context.Context, _, address string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		dialled = append(dialled, address)
		client, server := net.Pipe()
		go io.Copy(io.Discard, server)
		return client, nil
	}})
	return ctx, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Compact(slices.Clone(dialled))
	}
}

func TestNameNodeThatHangsIsPassedOver(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"hdfs", "webhdfs"} {
		ctx, dialled := silentServers(t)
		c := connect.Config{"hdfs.url": scheme + "://127.0.0.1:1,127.0.0.1:2", "hdfs.user": "ann", TimeoutSetting: "20"}
		s, err := OpenHDFS(ctx, c, testNaming)
		if err == nil {
			err = errors.Join(s.Claim(ctx, orders), s.Close())
		}
		if want := []string{"127.0.0.1:1", "127.0.0.1:2"}; err == nil || !slices.Equal(dialled(), want) {
			t.Errorf("%s: error %v after %v, want one after %v", scheme, err, dialled(), want)
		}
	}
}

func TestSilentDataNodeEndsItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, _ := silentServers(t)
		ctx, cancel := context.WithTimeout(ctx, time.Hour)
		defer cancel()
		options, hung := limitDialers(ctx, hdfs.ClientOptions{}, time.Minute)
		conn, err := options.DatanodeDialFunc(ctx, "tcp", "127.0.0.1:1")
		assert.NoError(t, err)
		assert.NoError(t, conn.SetDeadline(time.Time{}))
		began := time.Now()
		_, err = conn.Read(make([]byte, 1))
		if !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != time.Minute || hung.count() != 0 {
			t.Errorf("error %v after %v, with %d hung NameNodes; want a timeout after a minute, and none", err, time.Since(began), hung.count())
		}
	})
}
