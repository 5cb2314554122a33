// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose/linkstatus"
)

// A fence is an ACL that keeps clients out of the cluster that they have left. It must not follow them to this one.

// fenceTimeout bounds the reading of ACLs, without which a command goes on.
const fenceTimeout = 5 * time.Second

func (l *linkClient) adviseFence(ctx context.Context, topics []string) {
	ctx, cancel := context.WithTimeout(ctx, fenceTimeout)
	defer cancel()
	var acls []linkstatus.ACL
	resp, err := l.ask(ctx, linkstatus.Request{Action: linkstatus.ReadAccess})
	if err == nil {
		acls = resp.Access.ACLs
	}

	for _, line := range fenceAdvice(acls, topics) {
		fmt.Fprintln(l.Env.Err, command.EscapeControls(line))
	}
}

// fenceAdvice gets the source's ACLs as far as they are known. A topic's first ACL ends what allow.everyone.if.no.acl.found has allowed.
func fenceAdvice(acls []linkstatus.ACL, topics []string) (lines []string) {
	unfenced := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return linkstatus.Fenced(acls, topic) })
	if len(unfenced) == 0 {
		return nil
	}
	withoutACLs := slices.DeleteFunc(slices.Clone(unfenced), func(topic string) bool { return countCovering(acls, topic) > 0 })
	addACL := func(entry string, topics []string) string {
		return "  kafka-acls --bootstrap-server SOURCE --add " + entry + " --topic " + strings.Join(topics, " --topic ")
	}

	lines = []string{"The source cannot make a topic read-only. If it has access control, an ACL keeps forgotten producers out."}
	if len(withoutACLs) > 0 {
		lines = append(lines,
			"Only for topics without ACLs under allow.everyone.if.no.acl.found=true, first keep the consumers and the link in:",
			addACL("--allow-principal 'User:*' --operation Read --operation DescribeConfigs", withoutACLs),
			"Then, in any case:")
	}
	return append(lines, addACL("--deny-principal 'User:*' --operation Write", unfenced))
}

func countCovering(acls []linkstatus.ACL, topic string) (n int) {
	for _, a := range acls {
		if a.Covers(kmsg.ACLResourceTypeTopic, topic) {
			n++
		}
	}
	return n
}

// ownFences names the topics that an ACL of this cluster closes, such as one that is left from the move away from it.
func (l *linkClient) ownFences(ctx context.Context, topics []string) (gaps []string) {
	ctx, cancel := context.WithTimeout(ctx, fenceTimeout)
	defer cancel()
	own, err := admin.ReadAccess(ctx, l.client)
	if err != nil {
		fmt.Fprintf(l.Env.Err, "Whether this cluster's ACLs let producers in is unknown: %v\n", err)
		return nil
	}

	for _, topic := range topics {
		if linkstatus.Fenced(own.ACLs, topic) {
			gaps = append(gaps, "An ACL of this cluster denies everybody to write to "+topic+". Remove it with gregor acl.")
		}
	}
	return gaps
}

// isAdvisedFence tells whether an entry of the source is one of those that fenceAdvice names. Here the denial would shut out all
// producers, and the grants would let everybody read.
func isAdvisedFence(a linkstatus.ACL, source []linkstatus.ACL) bool {
	if !a.ForEverybody() || a.Type != int8(kmsg.ACLResourceTypeTopic) {
		return false
	}
	if a.Permission == int8(kmsg.ACLPermissionTypeDeny) {
		return a.Operation == int8(kmsg.ACLOperationWrite)
	}

	read, describe := a, a
	read.Operation, describe.Operation = int8(kmsg.ACLOperationRead), int8(kmsg.ACLOperationDescribeConfigs)
	named := a.Name != "*" && a.Pattern != int8(kmsg.ACLResourcePatternTypePrefixed)
	paired := (a == read || a == describe) && slices.Contains(source, read) && slices.Contains(source, describe)
	return named && paired && (linkstatus.Fenced(source, a.Name) || countCovering(source, a.Name) == 2)
}

// shutsOutMovedClients tells whether an entry would deny what this cluster grants on a promoted topic or a moved group.
func shutsOutMovedClients(a linkstatus.ACL, own []linkstatus.ACL, links []linkstatus.Link) bool {
	revokes := func(kind kmsg.ACLResourceType, name string, operation kmsg.ACLOperation) bool {
		if !a.Decides(kmsg.ACLPermissionTypeDeny, operation) || !a.Covers(kind, name) {
			return false
		}
		return a.ForEverybody() || slices.ContainsFunc(own, func(grant linkstatus.ACL) bool {
			concerned := grant.Principal == a.Principal || grant.ForEverybody()
			return concerned && grant.Decides(kmsg.ACLPermissionTypeAllow, operation) && grant.Covers(kind, name)
		})
	}
	closesTopic := func(m linkstatus.Mirror) bool {
		const topic = kmsg.ACLResourceTypeTopic
		return m.State.Writable() && (revokes(topic, m.Topic, kmsg.ACLOperationWrite) || revokes(topic, m.Topic, kmsg.ACLOperationRead))
	}
	closesGroup := func(g linkstatus.Group) bool {
		return g.State == linkstatus.GroupMoved && revokes(kmsg.ACLResourceTypeGroup, g.ID, kmsg.ACLOperationRead)
	}

	// A user who is denied everything is banned, and has not moved.
	banned := a.Name == "*" && !a.ForEverybody()
	return !banned && slices.ContainsFunc(links, func(l linkstatus.Link) bool {
		return slices.ContainsFunc(l.Mirrors, closesTopic) || slices.ContainsFunc(l.Groups, closesGroup)
	})
}
