// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/broker"
	"gregor/broker/brokertest"
	"gregor/internal/service"
	"gregor/internal/testing/await"
)

// at returns a browser with a copy of the visitor's cookies, at the same or another console.
func (v *visitor) at(f *fixture) *visitor {
	address, err := url.Parse(v.url)
	v.check(err)
	other := f.visit()
	other.http.Jar.SetCookies(address, v.http.Jar.Cookies(address)) // Cookies do not depend on the port.
	return other
}

// anew returns a browser with another session of the same user.
func (v *visitor) anew() *visitor {
	var session struct{ User string }
	v.check(json.Unmarshal([]byte(v.call("session", `{}`)), &session))
	other := v.visit()
	other.call("login", fmt.Sprintf(`{"user":%q,"password":"secret-%[1]s"}`, strings.TrimPrefix(session.User, "User:")))
	return other
}

// anyLogin accepts all passwords. It stands in for the logins that a cluster of package brokertest cannot have.
type anyLogin struct{ service.Cluster }

func (anyLogin) LoginRequired() bool { return true }

func (anyLogin) Login(_ context.Context, with service.Credentials) (service.Identity, error) {
	return service.Identity{Principal: "User:" + with.User}, nil
}

func consoleWithLogins(t *testing.T, b *brokertest.Broker) *fixture {
	f := consoleBeside(t, b)
	f.console.env.Cluster = anyLogin{f.console.env.Cluster}
	return f
}

func TestLogoutHoldsOnEveryNode(t *testing.T) {
	t.Parallel()
	for name, secret := range map[string]string{"signed by a node": "", "signed with a secret": canary} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := brokertest.StartCluster(t, 3, brokertest.Override("gregor.console.secret="+secret))
			first, second := consoleWithLogins(t, c.Broker(1)), consoleWithLogins(t, c.Broker(2))
			ann := first.logIn("ann")
			phone := ann.anew()
			here, there := ann.at(first), ann.at(second)
			there.await("session", `{}`, "User:ann")
			_, stream := here.open("stream", `{}`)
			c.Broker(3).Stop()

			there.at(second).call("logout", `{}`)
			there.expect(http.StatusUnauthorized, "session/changes", `{"allow":true}`)
			if rest, _ := io.ReadAll(stream); !strings.Contains(string(rest), "The session has ended") {
				t.Errorf("the live view on the other node ends with %.300q, want the session's end", rest)
			}
			here.expect(http.StatusUnauthorized, "status", `{}`)
			phone.call("session", `{}`, "User:ann")
			if secret == "" {
				return
			}

			c.Restart()
			for _, b := range c.Brokers() {
				restarted := consoleWithLogins(t, b)
				await.True(t, "the other session works", func() bool {
					_, body := phone.at(restarted).post("session", `{}`)
					return strings.Contains(body, "User:ann")
				})
				ann.at(restarted).expect(http.StatusUnauthorized, "status", `{}`)
			}
		})
	}
}

// allowList is a policy that knows all the settings that it allows.
type allowList struct{}

func (allowList) ValidateConfigs(c broker.ConfigChange) error {
	for name := range c.Set {
		if name != "log.retention.ms" && name != "min.insync.replicas" {
			return fmt.Errorf("%s is not allowed", name)
		}
	}
	return nil
}

func TestLogoutIsApartFromTheManagementOfSettings(t *testing.T) {
	t.Parallel()
	f := consoleWithLogins(t, brokertest.Start(t, brokertest.Rules(broker.Rules{AlterConfigPolicy: allowList{}})))
	ann := f.logIn("ann")
	copied := ann.at(f)
	ann.call("logout", `{}`)

	// The older request replaces all settings.
	const retention = "86400000"
	altered, err := f.admin.AlterBrokerConfigsState(t.Context(), []kadm.AlterConfig{
		{Name: "log.retention.ms", Value: new(retention)}, {Name: "min.insync.replicas", Value: new("1")},
	})
	f.check(err)
	f.check(altered[0].Err)
	describe := func(brokers ...int32) map[string]string {
		described, err := f.admin.DescribeBrokerConfigs(t.Context(), brokers...)
		f.check(err)
		values := map[string]string{}
		for _, c := range described[0].Configs {
			values[c.Key] = c.MaybeValue()
		}
		return values
	}
	await.True(t, "the broker has the setting", func() bool { return describe()["log.retention.ms"] == retention })
	copied.expect(http.StatusUnauthorized, "status", `{}`)

	brokers, err := f.admin.ListBrokers(t.Context())
	f.check(err)
	for _, values := range []map[string]string{describe(), describe(brokers[0].NodeID)} {
		for name := range values {
			if strings.Contains(name, "logout") {
				t.Errorf("the settings of the brokers include %s", name)
			}
		}
	}
}

func TestLogoutWithoutAControllerSaysThatItHasFailed(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits for the logout's time limit")
	}
	c := brokertest.StartCluster(t, 3)
	ann := consoleWithLogins(t, c.Broker(1)).logIn("ann")
	c.Broker(2).Kill()
	c.Broker(3).Kill()
	ann.expect(http.StatusServiceUnavailable, "logout", `{}`, "could not be ended on the server")
	ann.call("session", `{}`, `"user":""`)
}
