// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
)

const tokenKey = "key-of-the-tokens"

// requestAt sends a request to the node at an address, over a new connection.
func requestAt[R kmsg.Response](t *testing.T, addr string, as kgo.Opt, req kmsg.Request) R {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(addr), as, kgo.RequestTimeoutOverhead(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	resp, err := c.SeedBrokers()[0].Request(ctx, req)
	if err != nil {
		t.Fatalf("%T: %v", req, err)
	}
	return resp.(R)
}

// commitRecords commits records at the active controller, and waits until all nodes have them.
func (v *voters) commitRecords(records ...meta.Record) {
	v.t.Helper()
	var version int64
	v.await("commit", func(*Node) bool {
		if version == 0 {
			version, _ = v.leader().control.controller.Submit(v.t.Context(),
				"test", func(*meta.Image) ([]meta.Record, error) { return records, nil })
		}
		return version > 0
	})
	v.await("records", func(n *Node) bool { return n.Image().Version() >= version })
}

// mayCreateTopic returns the error code of a request that is checked by the active controller.
func mayCreateTopic(t *testing.T, addr string, as kgo.Opt, name string) int16 {
	t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly, req.Topics = true, []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}
	return requestAt[*kmsg.CreateTopicsResponse](t, addr, as, req).Topics[0].ErrorCode
}

func allowAll(principal string, resource kmsg.ACLResourceType, name string) meta.Record {
	return meta.ACLRecord{
		ACL: meta.ACL{Resource: int8(resource), Pattern: 3, Name: name, Principal: principal, Host: "*", Operation: 2, Permission: 3},
	}
}

func byToken(id string, mac []byte) scram.Auth {
	return scram.Auth{User: id, Pass: base64.StdEncoding.EncodeToString(mac), IsToken: true}
}

// A token logs in at every broker with the rights of its owner and the roles of its groups, also where
// requests are forwarded and after a restart, and is removed when it has expired.
func TestDelegationTokensInCluster(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1, "broker")
	v.more = []string{
		"authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:node",
		"delegation.token.secret.key=" + tokenKey, "delegation.token.expiry.check.interval.ms=1",
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256", "sasl.mechanism.inter.broker.protocol=PLAIN",
		"listener.name.plaintext.plain.sasl.jaas.config=" + jaas.PlainModule + " required username=node password=n user_node=n user_ann=a;",
	}
	defer v.close()
	v.startAllWhole()
	ann := kgo.SASL(plain.Auth{User: "ann", Pass: "a"}.AsMechanism())
	token := requestAt[*kmsg.CreateDelegationTokenResponse](t, v.addrs[1], ann, &kmsg.CreateDelegationTokenRequest{})
	if token.ErrorCode != 0 || token.PrincipalName != "ann" {
		t.Fatalf("%+v", token)
	}
	inGroup := *v.nodes[1].Image().Token(token.TokenID)
	inGroup.Groups = []string{"finance"}
	v.commitRecords(meta.TokenRecord{Token: inGroup}, allowAll("User:ann", kmsg.ACLResourceTypeTopic, "own"),
		allowAll("Role:billing", kmsg.ACLResourceTypeTopic, "bills"), allowAll("Group:finance", kmsg.ACLResourceTypeUser, "Role:billing"))
	v.kill(1)
	v.startWhole(1)

	bearer := kgo.SASL(byToken(token.TokenID, token.HMAC).AsSha256Mechanism())
	renew, expire := &kmsg.RenewDelegationTokenRequest{HMAC: token.HMAC}, &kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC}
	bills := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("bills")}}}
	for _, addr := range v.addrs {
		got := []int16{
			mayCreateTopic(t, addr, bearer, "own"), mayCreateTopic(t, addr, bearer, "bills"), mayCreateTopic(t, addr, ann, "bills"),
			requestAt[*kmsg.MetadataResponse](t, addr, bearer, bills).Topics[0].ErrorCode,
			requestAt[*kmsg.CreateDelegationTokenResponse](t, addr, bearer, &kmsg.CreateDelegationTokenRequest{}).ErrorCode,
			requestAt[*kmsg.DescribeDelegationTokenResponse](t, addr, bearer, &kmsg.DescribeDelegationTokenRequest{}).ErrorCode,
			requestAt[*kmsg.ExpireDelegationTokenResponse](t, addr, bearer, expire).ErrorCode,
			requestAt[*kmsg.RenewDelegationTokenResponse](t, addr, bearer, renew).ErrorCode,
			requestAt[*kmsg.RenewDelegationTokenResponse](t, addr, ann, renew).ErrorCode,
		}
		if want := []int16{0, 0, 29, 3, 64, 64, 64, 64, 0}; !slices.Equal(got, want) {
			t.Errorf("%s: errors %v, want %v", addr, got, want)
		}
	}
	requestAt[*kmsg.ExpireDelegationTokenResponse](t, v.addrs[1], ann, expire)
	v.await("removal of the token", func(n *Node) bool { return n.Image().Token(token.TokenID) == nil })
}

func TestDelegationTokenLoginsAreRefused(t *testing.T) {
	t.Parallel()
	n, addr, log := startLogins(t, "delegation.token.secret.key="+tokenKey)
	issue := func(id, key string, valid time.Duration) scram.Auth {
		mac := meta.TokenHMAC(meta.Secret(key), id)
		r := meta.TokenRecord{
			Token: meta.Token{ID: id, Digest: meta.TokenDigest(mac), Owner: "User:bob", Expires: time.Now().Add(valid).UnixMilli()},
		}
		version, err := n.control.controller.Submit(t.Context(), "test", func(*meta.Image) ([]meta.Record, error) {
			return []meta.Record{r}, nil
		})
		if err := errors.Join(err, n.quorum.raft.Await(t.Context(), version)); err != nil {
			t.Fatal(err)
		}
		return byToken(id, mac)
	}
	setScram(t, n, "bob", "tweety")
	good := issue("good", tokenKey, time.Hour)
	if err := errors.Join(logIn(t, addr, good.AsSha256Mechanism()), logIn(t, addr, good.AsSha512Mechanism())); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		login scram.Auth
		cause string
	}{
		{byToken("good", []byte("guess")), "wrong HMAC"},
		{scram.Auth{User: good.User, Pass: good.Pass}, "there is no user"},
		{scram.Auth{User: "bob", Pass: "tweety", IsToken: true}, "there is no delegation token"},
		{scram.Auth{User: good.Pass, Pass: good.User, IsToken: true}, "there is no delegation token"},
		{scram.Auth{Zid: "admin", User: good.User, Pass: good.Pass, IsToken: true}, "asks to act as"},
		{issue("foreign", "another key", time.Hour), "another delegation.token.secret.key"},
		{issue("old", tokenKey, -time.Second), "delegation token"}, // expired, or removed already
	} {
		if err := logIn(t, addr,
			c.login.AsSha256Mechanism()); !errors.Is(err, kerr.SaslAuthenticationFailed) || !strings.Contains(log.String(), c.cause) {
			t.Errorf("%s: %v; want %q in the log", c.login.User, err, c.cause)
		}
	}
	if strings.Contains(log.String(), good.Pass[:20]) || strings.Contains(log.String(), tokenKey) {
		t.Error("the log has a secret")
	}
	if r := requestAt[*kmsg.CreateDelegationTokenResponse](t, n.Addr("PLAINTEXT"), kgo.ClientID("anonymous"),
		&kmsg.CreateDelegationTokenRequest{}); r.ErrorCode != 64 {
		t.Errorf("without a login: %+v", r)
	}
}
