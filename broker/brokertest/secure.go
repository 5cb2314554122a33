// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testbroker"
)

// Secure turns on TLS, authentication and access control, like `gregor server --secure`.
// [Broker.User] returns clients for such a broker. [Start] accepts this option, but [StartCluster]
// does not.
func Secure() Option { return func(o *options) { o.Secure = true } }

// User returns a client that logs in as the named user, and is closed when the test ends. The
// broker needs the option [Secure]. A user who does not exist is created, and has no permissions
// until an ACL grants some. The user "admin" already exists, and may do everything.
func (b *Broker) User(name string, opts ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	var login testbroker.Login
	b.must(func(ctx context.Context) (err error) {
		login, err = b.core.User(ctx, name)
		return err
	})

	c, err := kgo.NewClient(slices.Concat(login.Options(), []kgo.Opt{kgo.SeedBrokers(b.Addr())}, opts)...)
	b.check(err)
	b.t.Cleanup(c.Close)
	return c
}
