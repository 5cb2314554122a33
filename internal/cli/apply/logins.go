// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/cli/apply/plan"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/config"
)

// tryLogins compares the declared passwords of existing users. Brokers do not reveal a credential, and to set the same
// password again would end the user's sessions in the services.
func (a *applier) tryLogins(ctx context.Context, users map[string]admin.User) (map[string]plan.Logins, error) {
	options, err := a.loginOptions()
	if err != nil {
		return nil, err
	}

	logins := map[string]plan.Logins{}
	someUnknown := false
	for principal, password := range a.passwords {
		user, exists := users[principal]
		if options != nil {
			logins[principal], err = a.tryUser(ctx, options, user, password)
		}
		if err != nil {
			return nil, err
		}
		someUnknown = someUnknown || (exists && len(logins[principal]) == 0)
	}

	if someUnknown {
		fmt.Fprintln(a.Env.Err, "warning: passwords count as different, because comparing them needs a listener with SCRAM; "+
			"name one with --login-brokers")
	}
	return logins, nil
}

// loginOptions returns the options of a client for the listener with SASL, without a login. They are nil if none is known.
func (a *applier) loginOptions() ([]kgo.Opt, error) {
	own, err := a.Properties()
	if err != nil {
		return nil, err
	}

	p := own.Merge(map[string]string{"bootstrap.servers": a.Brokers})
	if a.loginFile != "" {
		p, err = client.Load(a.loginFile)
	}
	if err != nil {
		return nil, fmt.Errorf("--login-config: %w", err)
	}

	protocol := strings.ToUpper(strings.TrimSpace(cmp.Or(p["security.protocol"], own["security.protocol"])))
	transport, hasSASL := strings.CutPrefix(protocol, "SASL_")
	if !hasSASL && a.loginBrokers+a.loginFile == "" {
		return nil, nil
	}

	p["bootstrap.servers"] = cmp.Or(a.loginBrokers, p["bootstrap.servers"], a.Brokers)
	p["security.protocol"] = transport
	p["client.id"] = "gregor-apply"
	return p.Options(io.Discard)
}

func (a *applier) tryUser(ctx context.Context, options []kgo.Opt, user admin.User, password string) (plan.Logins, error) {
	logins := plan.Logins{}
	auth := scram.Auth{User: user.Name, Pass: password}
	for _, c := range user.Credentials {
		mechanism := auth.AsSha256Mechanism()
		if c.Mechanism.Name == config.ScramSHA512 {
			mechanism = auth.AsSha512Mechanism()
		}

		err := a.call(ctx, "compare the password of "+user.Name, func(ctx context.Context) error {
			return a.logIn(ctx, append(slices.Clip(options), kgo.SASL(mechanism)))
		})
		switch {
		case err == nil, errors.Is(err, kerr.SaslAuthenticationFailed):
			logins[c.Mechanism.Name] = err == nil
		case !errors.Is(err, kerr.UnsupportedSaslMechanism) && !errors.Is(err, kerr.IllegalSaslState):
			return nil, err
		}
	}
	return logins, nil
}

func (a *applier) logIn(ctx context.Context, options []kgo.Opt) error {
	cl, err := kgo.NewClient(append(options, kgo.DisableClientMetrics())...)
	if err != nil {
		return err
	}
	defer cl.Close()

	resp, err := describeCluster(ctx, cl)
	if err == nil && *resp.ClusterID != a.id {
		return errors.New("--login-brokers or --login-config leads to another cluster")
	}
	return err
}
