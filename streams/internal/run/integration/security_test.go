// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/streams"
)

// userOptions log in with TLS and SCRAM, which excludes the dialer of the fixture.
func (f *fixture) userOptions() []kgo.Opt {
	return f.broker.User("user", kgo.Dialer(nil)).Opts()
}

func (f *fixture) allow(acl *kadm.ACLBuilder, pattern kadm.ACLPattern, operations ...kadm.ACLOperation) {
	_, err := f.admin.CreateACLs(f.Context(), acl.Allow("User:user").AllowHosts().ResourcePatternType(pattern).Operations(operations...))
	f.check(err)
}

// The rights are those of docs/guide/streams/production.md.
func TestDocumentedRightsSuffice(t *testing.T) {
	t.Parallel()
	for _, classic := range []bool{false, true} {
		t.Run(fmt.Sprint("classic=", classic), func(t *testing.T) {
			f := startFixture(t, true, nil)
			f.allow(kadm.NewACLs().Topics("in").Groups("app"), kadm.ACLPatternLiteral, kadm.OpRead)
			f.allow(kadm.NewACLs().Topics("out"), kadm.ACLPatternLiteral, kadm.OpWrite)
			f.allow(kadm.NewACLs().Topics("app-"), kadm.ACLPatternPrefixed, kadm.OpCreate, kadm.OpRead, kadm.OpWrite, kadm.OpDelete,
				kadm.OpDescribeConfigs)
			f.allow(kadm.NewACLs().TransactionalIDs("app-"), kadm.ACLPatternPrefixed, kadm.OpWrite)
			f.countWords(streams.Config{Classic: classic, ExactlyOnce: true, Kafka: f.userOptions()})
			f.sendWords()
			f.expectCounts(true)
		})
	}
}

func TestMissingRightsAreNamed(t *testing.T) {
	f := startFixture(t, true, nil)
	f.send("in", "key=value")
	run := func(exactlyOnce bool) error {
		in, err := f.tryStart(copying(), streams.Config{ExactlyOnce: exactlyOnce, Kafka: f.userOptions()})
		if err != nil {
			return err
		}
		return in.Wait()
	}
	f.expectError(run(true), `topic "in"`, "TOPIC_AUTHORIZATION_FAILED")
	f.allow(kadm.NewACLs().Topics("in", "out"), kadm.ACLPatternLiteral, kadm.OpRead)
	// With transactions two rights would be missing here, and either refusal could arrive first.
	f.expectError(run(false), "GROUP_AUTHORIZATION_FAILED")
	f.allow(kadm.NewACLs().Groups("app"), kadm.ACLPatternLiteral, kadm.OpRead)
	f.expectError(run(true), "TRANSACTIONAL_ID_AUTHORIZATION_FAILED")
	f.allow(kadm.NewACLs().TransactionalIDs("app-"), kadm.ACLPatternPrefixed, kadm.OpWrite)
	f.expectError(run(true), `cannot write records: topic "out"`, "TOPIC_AUTHORIZATION_FAILED")
}
