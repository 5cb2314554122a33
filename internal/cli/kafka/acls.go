// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// aclsTool has the options of kafka-acls.
type aclsTool struct {
	o   *java.Options
	env *Env
	to  kmsg.Requestor

	server, controller, config, pattern                    *java.Option
	topic, cluster, group, txn, token, user                *java.Option
	add, remove, list, force                               *java.Option
	operation, allow, deny, principal, allowHost, denyHost *java.Option
	producer, consumer, idempotent                         *java.Option
}

func newACLsTool(e *Env) *aclsTool {
	o := java.NewOptions("Shows and changes access control lists (ACLs).")
	t := &aclsTool{o: o, env: e}
	t.server = o.Text("bootstrap-server", "server to connect to", "host:port of a broker, or several with commas between.")
	t.controller = o.Text("bootstrap-controller", "controller to connect to", "host:port of a controller, or several with commas between.")
	t.config = o.Text("command-config", "command-config", "File of client properties.").OptionalValue()
	t.topic = o.Text("topic", "topic", "A topic; '*' stands for all.")
	t.cluster = o.Flag("cluster", "The cluster.")
	t.group = o.Text("group", "group", "A consumer group; '*' stands for all.")
	t.txn = o.Text("transactional-id", "transactional-id", "A transactional id; '*' stands for all.")
	t.idempotent = o.Flag("idempotent", "With --producer: also allow idempotent writes, which a transactional id includes.")
	t.token = o.Text("delegation-token", "delegation-token", "A delegation token; '*' stands for all.")
	t.pattern = o.Text("resource-pattern-type", "ANY|MATCH|LITERAL|PREFIXED", "How names are meant: LITERAL or PREFIXED. To list and to remove also ANY, for all ACLs with exactly this name, and MATCH, for all that apply to it.").Default("LITERAL")
	t.add = o.Flag("add", "Add ACLs.")
	t.remove = o.Flag("remove", "Remove ACLs.")
	t.list = o.Flag("list", "List the ACLs of the resources, or all.")
	t.operation = o.Text("operation", "", "Operation to allow or deny: All, Read, Write, Create, Delete, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite, CreateTokens, DescribeTokens, TwoPhaseCommit.").Default("All")
	t.allow = o.Text("allow-principal", "allow-principal", "Who may, as type:name; User:'*' stands for everybody.")
	t.deny = o.Text("deny-principal", "deny-principal", "Who may not, as type:name. It wins over --allow-principal.")
	t.principal = o.Text("principal", "principal", "With --list: only the ACLs of this principal.").OptionalValue()
	t.allowHost = o.Text("allow-host", "allow-host", "Address from which --allow-principal may; '*', for all, without it.")
	t.denyHost = o.Text("deny-host", "deny-host", "Address from which --deny-principal may not; '*', for all, without it.")
	t.producer = o.Flag("producer", "What a producer needs: Write, Describe and Create on topics.")
	t.consumer = o.Flag("consumer", "What a consumer needs: Read and Describe on topics, Read on groups.")
	t.force = o.Flag("force", "Do not ask before ACLs are removed.")
	t.user = o.Text("user-principal", "user-principal", "A user as a resource, for CreateTokens and DescribeTokens.")
	return t
}

func runACLs(ctx context.Context, e *Env, args []string) error {
	t := newACLsTool(e)
	if err := t.o.Start(e.Out, args); err != nil {
		return err
	}
	if err := t.check(); err != nil {
		return err
	}

	failed := func(err error) error {
		e.println("Error while executing ACL command: " + err.Error())
		return &java.Exit{Status: 1}
	}
	repeatable := []*java.Option{
		t.topic, t.group, t.txn, t.token, t.user, t.operation, t.allow, t.deny, t.principal, t.allowHost, t.denyHost,
	}
	if err := t.o.CheckRepeats(repeatable...); err != nil {
		return failed(err)
	}

	servers := t.server.Value()
	if t.controller.Given {
		servers = t.controller.Value()
	}
	_, cl, err := connect(e, t.config.Value(), servers)
	if err != nil {
		return err
	}
	defer cl.Close()
	t.to = cl
	if t.controller.Given {
		t.to = cl.SeedBrokers()[0]
	}

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	call := "describeAcls"
	switch {
	case t.add.Given:
		err = t.doAdd(ctx)
	case t.remove.Given:
		call = "deleteAcls"
		err = t.doRemove(ctx)
	default:
		err = t.doList(ctx)
	}

	if err == nil || java.IsExit(err) {
		return err
	}
	if wrong := (*badArgument)(nil); errors.As(err, &wrong) {
		return failed(err)
	}
	return failed(errors.New(java.ExceptionText(client.RequestError(err, call))))
}

// badArgument is a value that Java's tool refuses with an IllegalArgumentException.
type badArgument struct{ error }

func (t *aclsTool) check() error {
	o := t.o
	if t.server.Given && t.controller.Given {
		return o.Usage("Only one of --bootstrap-server or --bootstrap-controller must be specified")
	}
	if !t.server.Given && !t.controller.Given {
		return o.Usage("One of --bootstrap-server or --bootstrap-controller must be specified")
	}
	if java.CountGiven(t.add, t.remove, t.list) != 1 {
		return o.Usage("Command must include exactly one action: --list, --add, --remove. ")
	}
	for _, r := range [][]*java.Option{
		{t.list, t.producer, t.consumer, t.allowHost, t.allow, t.denyHost, t.deny},
		{t.producer, t.operation, t.deny, t.denyHost}, {t.consumer, t.operation, t.deny, t.denyHost},
	} {
		if err := o.Exclude(r[0], r[1:]...); err != nil {
			return err
		}
	}
	switch {
	case t.principal.Given && !t.list.Given:
		return o.Usage("The --principal option is only available if --list is set")
	case t.producer.Given && !t.topic.Given:
		return o.Usage("With --producer you must specify a --topic")
	case t.idempotent.Given && !t.producer.Given:
		return o.Usage("The --idempotent option is only available if --producer is set")
	case t.consumer.Given && (!t.topic.Given || !t.group.Given || (!t.producer.Given && (t.cluster.Given || t.txn.Given))):
		return o.Usage("With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified.")
	}
	return nil
}

// rule has the ACLs that are meant for one resource, or for a filter of resources.
type rule struct {
	client.ACLResource
	acls []client.ACL
}

// resourceText is Java's text of a resource.
func resourceText(r client.ACLResource) string {
	return fmt.Sprintf("ResourcePattern(resourceType=%s, name=%s, patternType=%s)", r.Type, r.Name, r.Pattern)
}

// entryText is Java's text of an entry without its resource.
func entryText(a client.ACL) string {
	return fmt.Sprintf("(principal=%s, host=%s, operation=%s, permissionType=%s)", a.Principal, a.Host, client.ACLOperationName(a.Operation), a.Permission)
}

func entryTexts(acls []client.ACL) string {
	var lines []string
	for _, a := range acls {
		lines = append(lines, "\t"+entryText(a))
	}
	return strings.Join(lines, "\n")
}

func (t *aclsTool) doAdd(ctx context.Context) error {
	pattern, err := t.patternType()
	if err != nil {
		return err
	}
	if pattern != kmsg.ACLResourcePatternTypeLiteral && pattern != kmsg.ACLResourcePatternTypePrefixed {
		return t.o.Usage("A '--resource-pattern-type' value of '%s' is not valid when adding acls.", pattern)
	}
	rules, err := t.rules()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(rules, func(r rule) bool { return len(r.acls) == 0 }) {
		return t.o.Usage("You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.")
	}
	for _, r := range rules {
		existing, err := client.DescribeACLs(ctx, t.to, client.ACLFilter{Type: r.Type, Name: &r.Name, Pattern: r.Pattern})
		if err != nil {
			return err
		}
		var missing []client.ACL
		for _, a := range r.acls {
			if slices.Contains(existing, a) {
				t.env.println("Acl (pattern=" + resourceText(r.ACLResource) + ", entry=" + entryText(a) + ") already exists.")
			} else {
				missing = append(missing, a)
			}
		}
		if len(missing) == 0 {
			continue
		}
		t.env.println("Adding ACLs for resource `" + resourceText(r.ACLResource) + "`: \n " + entryTexts(missing) + "\n")
		if err := client.CreateACLs(ctx, t.to, missing); err != nil {
			return err
		}
	}
	return nil
}

func (t *aclsTool) doRemove(ctx context.Context) error {
	rules, err := t.rules()
	if err != nil {
		return err
	}
	answers := bufio.NewReader(t.env.In)
	for _, r := range rules {
		question := "Are you sure you want to delete all ACLs for resource filter `" + resourceText(r.ACLResource) + "`? (y/n)"
		filters := []client.ACLFilter{{Type: r.Type, Name: &r.Name, Pattern: r.Pattern}}
		if len(r.acls) > 0 {
			question = "Are you sure you want to remove ACLs: \n " + entryTexts(r.acls) + "\n from resource filter `" + resourceText(r.ACLResource) + "`? (y/n)"
			filters = nil
			for _, a := range r.acls {
				filters = append(filters, a.Filter())
			}
		}
		if !t.force.Given {
			t.env.println(question)
			answer, err := answers.ReadString('\n')
			if err != nil && answer == "" {
				return java.Failf("Nobody answered: nothing was removed. --force does not ask.")
			}
			if !strings.EqualFold(strings.TrimRight(answer, "\r\n"), "y") {
				continue
			}
		}
		if _, err := client.DeleteACLs(ctx, t.to, filters); err != nil {
			return err
		}
	}
	return nil
}

// doList lists ACLs by resource.
//
// Differs from Kafka: they are sorted. Kafka's order changes from run to run.
func (t *aclsTool) doList(ctx context.Context) error {
	resources, err := t.resources(false)
	if err != nil {
		return err
	}
	principals, err := t.principals(t.principal)
	if err != nil {
		return err
	}
	filters := []client.ACLFilter{{}}
	if len(resources) > 0 {
		filters = nil
		for _, r := range resources {
			filters = append(filters, client.ACLFilter{Type: r.Type, Name: &r.Name, Pattern: r.Pattern})
		}
	}
	var all []client.ACL
	for _, f := range filters {
		found, err := client.DescribeACLs(ctx, t.to, f)
		if err != nil {
			return err
		}
		all = append(all, found...)
	}
	slices.SortFunc(all, client.CompareACLs)
	all = slices.Compact(all)
	if len(principals) == 0 {
		t.printACLs(all)
		return nil
	}
	for _, p := range principals {
		t.env.println("ACLs for principal `" + p + "`")
		t.printACLs(slices.DeleteFunc(slices.Clone(all), func(a client.ACL) bool { return a.Principal != p }))
	}
	return nil
}

// printACLs prints sorted entries under their resources.
func (t *aclsTool) printACLs(all []client.ACL) {
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].ACLResource == all[0].ACLResource {
			n++
		}
		t.env.println("Current ACLs for resource `" + resourceText(all[0].ACLResource) + "`:\n" + entryTexts(all[:n]) + "\n")
		all = all[n:]
	}
}
