// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
	"gregor/internal/cli/apply/manifest"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
)

// step is one request, which is safe to repeat.
type step struct {
	purpose string
	send    func(context.Context) error
}

func stepsOf[T any](purpose string, list []T, records func(T) int, send func(context.Context, []T) error) (steps []step) {
	for _, batch := range batches(list, records) {
		steps = append(steps, step{purpose, func(ctx context.Context) error { return send(ctx, batch) }})
	}
	return steps
}

// assumedPartitions stands for the brokers' default in the size of a request.
const assumedPartitions = 30

func topicRecords(t manifest.Topic) int {
	return 1 + cmp.Or(t.Partitions, assumedPartitions) + len(t.Config)
}

// steps returns the part of a plan that brokers can validate.
func (r requests) steps(p plan.Plan) []step {
	return slices.Concat(
		stepsOf("create topics", p.Create, topicRecords, r.create),
		stepsOf("add partitions", p.Grow, topicRecords, r.grow),
		stepsOf("change settings", p.Configure, func(s plan.Settings) int { return len(s.Set) + len(s.Remove) }, r.configure),
		stepsOf("change groups", p.Groups, func(s plan.GroupSettings) int { return len(s.Set) + len(s.Remove) }, r.configureGroups),
		stepsOf("change quotas", p.Quotas, func(l plan.Limits) int { return len(l.Set) + len(l.Remove) }, r.setQuotas))
}

// execute adds before it removes, so that clients that are allowed before and after are allowed in between.
func (a *applier) execute(ctx context.Context, p plan.Plan) error {
	self := a.ownUser()
	var ofOthers, ofSelf []step
	for _, c := range p.Credentials {
		if c.User.Name == self {
			ofSelf = append(ofSelf, a.credentialStep(c))
		} else {
			ofOthers = append(ofOthers, a.credentialStep(c))
		}
	}

	r := requests{to: a.client}
	one := func(client.ACL) int { return 1 }
	steps := slices.Concat(r.steps(p), stepsOf("add ACLs", p.EarlyACLs, one, a.addACLs), ofOthers,
		stepsOf("delete topics", p.Delete, topicRecords, r.deleteTopics))
	for _, s := range p.LateACLs {
		steps = slices.Concat(steps, stepsOf("add ACLs", s.Add, one, a.addACLs), stepsOf("remove ACLs", s.Remove, one, a.removeACLs))
	}
	if err := a.send(ctx, steps); err != nil {
		return err
	}

	if err := a.confirm(ctx, self); err != nil {
		return err
	}

	// After this step the command cannot open another connection.
	return a.send(ctx, ofSelf)
}

func (a *applier) send(ctx context.Context, steps []step) error {
	for _, s := range steps {
		if err := a.call(ctx, s.purpose, s.send); err != nil {
			return err
		}
	}
	return nil
}

func (a *applier) addACLs(ctx context.Context, acls []client.ACL) error {
	return client.CreateACLs(ctx, a.client, acls)
}

func (a *applier) removeACLs(ctx context.Context, acls []client.ACL) error {
	var filters []client.ACLFilter
	for _, entry := range acls {
		filters = append(filters, entry.Filter())
	}

	_, err := client.DeleteACLs(ctx, a.client, filters)
	return err
}

func (a *applier) credentialStep(c plan.Credentials) step {
	return step{"change the password of " + c.User.Name, func(ctx context.Context) error {
		if !c.Delete {
			return c.User.SetPassword(ctx, a.client, a.passwords[manifest.UserPrefix+c.User.Name])
		}
		if err := c.User.Delete(ctx, a.client); !errors.Is(err, kerr.ResourceNotFound) {
			return err
		}
		return nil
	}}
}

// ownUser returns the name with which the command logs in, or "" if it uses no password.
func (a *applier) ownUser() string {
	p, _ := a.Properties() // The client was made from them, so they are valid.
	_ = config.ResolveProviders(p)
	login, _ := jaas.Parse(strings.TrimRight(p["sasl.jaas.config"], "; ") + ";")
	if strings.EqualFold(login.Text("tokenauth"), "true") {
		return "" // The name is that of a delegation token.
	}
	return login.Username()
}

// confirm compares again until a broker shows all changes, which it learns of a little after the controller has made them.
// It does not try passwords again, and leaves out the credentials of self, which are changed later.
func (a *applier) confirm(ctx context.Context, self string) error {
	file := a.target
	file.Principals = slices.Clone(file.Principals)
	for i := range file.Principals {
		file.Principals[i].PasswordFile = ""
	}

	limited, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	differs := func(err error) bool { return errors.Is(err, errDiffers) }
	return wait.Retry(limited, retryDelay, differs, func() error {
		state, err := a.observe(ctx, scopeOf(file))
		if err != nil {
			return fmt.Errorf("the changes were accepted, but are not confirmed: %w", err)
		}

		delete(state.Users, manifest.UserPrefix+self)
		rest, err := plan.New(file, state)
		if err != nil {
			return err
		}

		var problems manifest.Problems
		for _, c := range rest.Changes {
			problems.Addf(c.Line, "%s %s %w: %s", c.Kind, c.Name, errDiffers, c.Details[0])
		}
		return problems.Err()
	})
}

var errDiffers = errors.New("still differs from the file")
