// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"context"
	"errors"
	"net"
	"net/netip"
)

// ErrNotAllowed is wrapped by the errors for paths and addresses that the worker's [Access] forbids.
var ErrNotAllowed = errors.New("not allowed")

// Access holds the rules for the files and network addresses that a worker's connectors may use. A
// connector gets the rules from the context of any call, with [AccessFrom]. The zero Access allows
// all paths, and all addresses that are not link-local.
type Access struct {
	// Paths lists the directories that connectors may use (gregor.connect.paths). An empty list
	// sets no limit, unless [Access.Confined] is set.
	Paths []string
	// Forbidden lists the files and directories that connectors may never use, such as log.dirs.
	Forbidden []string
	// ReadOnly lists the paths that connectors may never write, such as the server's trust stores.
	ReadOnly []string
	// LinkLocal lists the link-local addresses to which connectors may connect
	// (gregor.connect.link.local).
	LinkLocal []netip.Prefix

	// Credentials lists the paths of the server's key stores and keytabs. Only
	// [Access.CheckCredential] allows these paths.
	Credentials []string
	// Secrets maps the path of a properties file to the keys that the server itself reads from that
	// file. Only [Access.CheckSecret] allows these files.
	Secrets map[string][]string

	// CheckData, if set, can refuse a file as a connector's input or output. The path is absolute,
	// and has no symbolic links. CheckData is not called for files that are used for a login or a
	// secret. So a worker can protect a file such as ~/.aws/credentials from being copied, and
	// still let connectors log in with that file.
	CheckData func(path string, write bool) error `json:"-"`
	// CheckLinkedData, if set, can refuse a connector's input or output by the name of a symbolic
	// link that leads to the file. For each link, the function gets the absolute path as it was
	// before that link was followed.
	CheckLinkedData func(path string, write bool) error `json:"-"`

	// Spools is the name prefix of all directories of [Task.SpoolDir], which may contain the
	// records of other connectors. Such a directory is allowed only if its name begins with
	// OwnSpool.
	Spools, OwnSpool string

	// Confined is set for a connector that acts as a user instead of as its worker. A confined
	// connector may use only [Access.Paths], so an empty list allows no path.
	// [Access.CheckInherited] always fails for a confined connector.
	Confined bool

	// Lookup, if set, replaces the system's resolver in [Access.DialContext], for tests.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error) `json:"-"`
	// Dial, if set, replaces the system's dialer in [Access.DialContext], for tests.
	Dial func(ctx context.Context, network, address string) (net.Conn, error) `json:"-"`
}

type accessKey struct{}

// WithAccess returns a context that carries the access rules a, which [AccessFrom] retrieves.
func WithAccess(ctx context.Context, a Access) context.Context {
	return context.WithValue(ctx, accessKey{}, a)
}

// AccessFrom returns the access rules that ctx carries, or the zero [Access] if there are none.
// Call AccessFrom in a connector's Plan or Open and keep the result, because drivers dial with
// contexts of their own.
func AccessFrom(ctx context.Context) Access {
	a, _ := ctx.Value(accessKey{}).(Access)
	return a
}
