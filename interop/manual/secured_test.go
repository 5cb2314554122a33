//go:build interop

// SPDX-License-Identifier: Apache-2.0

package manual

import (
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/guidecluster"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// reader follows the pages that continue "A new secured cluster".
type reader struct {
	*guidecluster.Cluster
	t *testing.T
}

// The pages share one cluster. The rotation is last, because it deletes the user of the others.
func TestPagesOnASecuredCluster(t *testing.T) {
	t.Parallel()
	r := reader{guidecluster.Start(t, checkout, fixture.Cache("gregor"), "group.initial.rebalance.delay.ms=0"), t}
	r.Follow("Add an application")
	r.checkTheClusterIsClosed()
	r.countPartitions()
	r.fetchFromTheNearestReplica()
	r.rotatePasswords()
}

var secondLevelHeading = regexp.MustCompile(`(?m)^## (.*)$`)

// follow runs all blocks of a page. Properties are added to every node in a rolling restart. After a
// block that contains a key of checks, that check gets the block's output.
func (r reader) follow(page string, checks map[string]func(output string)) {
	text := read(r.t, "docs/guide/"+page)
	for _, heading := range secondLevelHeading.FindAllStringSubmatch(text, -1) {
		for _, block := range guidecluster.Blocks(text, heading[1]) {
			if block.Language == "properties" {
				for _, id := range []int{1, 3, 2} {
					r.Configure(id, block.Text)
					r.Restart(id)
				}
				continue
			}

			output := r.Do(block)
			for part, check := range checks {
				if strings.Contains(block.Text, part) {
					check(output)
					delete(checks, part)
				}
			}
		}
	}
	for part := range checks {
		r.t.Errorf("%s has no command with %q", page, part)
	}
}

func (r reader) wantRefusal(script, reason string) {
	r.t.Helper()
	if _, err := r.Run(script); err == nil || !regexp.MustCompile(reason).MatchString(strings.TrimPrefix(err.Error(), script)) {
		r.t.Errorf("%s: got %v, want a refusal that matches %s", script, err, reason)
	}
}

const loginFails = "(?i)authentication"

// awaitFailedLogin waits, because a changed user reaches the brokers shortly after the command.
func (r reader) awaitFailedLogin(script string) {
	r.t.Helper()
	r.wantMatch(r.Until("! "+script+" 2>&1"), loginFails)
}

func (r reader) wantMatch(output, pattern string) {
	r.t.Helper()
	if !regexp.MustCompile(pattern).MatchString(output) {
		r.t.Errorf("got\n%s\nwant a match of %s", output, pattern)
	}
}

func (r reader) checkTheClusterIsClosed() {
	for _, port := range []string{":9093", ":9094"} {
		r.wantRefusal("openssl s_client -quiet -CAfile ca.pem -connect node2"+port, "certificate required")
	}
	r.wantRefusal("gregor login wrong --brokers node2:9092 --user billing --ca ca.pem <<<wrong", loginFails)
	r.wantRefusal("gregor topic create other --client-config billing.properties", "(?i)authoriz|not allowed")
	r.wantMatch(r.Must("kcat -L -F billing.conf -t orders"), `(partition \d, leader \d, replicas: \d,\d,\d.*\s+){6}`)

	for id := 1; id <= guidecluster.Nodes; id++ {
		explained := r.Must("gregor config explain -c " + r.NodeFile(id, "server.properties") + " 2>&1")
		if strings.Contains(explained, "warning") {
			r.t.Errorf("the settings of node %d cause a warning:\n%s", id, explained)
		}
	}
}

func (r reader) countPartitions() {
	r.follow("partitions.md", map[string]func(string){
		"cluster status": func(output string) { r.wantMatch(output, `LEADERS +REPLICAS.*\n( *\d .* up .* \d+ +6 +0 .*\n){3}`) },
	})
}

func (r reader) fetchFromTheNearestReplica() {
	r.Must("for p in 0 1 2 3 4 5; do echo near-$p | kcat -q -F billing.conf -P -t orders -p $p; done")
	const readAll = "kcat -q -F billing.conf -C -t orders -e -X client.rack="
	fromLeaders := r.Must(readAll + "zone-b | sort")

	r.follow("nearest-replica.md", map[string]func(string){
		"cluster status": func(output string) { r.wantMatch(output, `(?s)RACK.*zone-a.*zone-b.*zone-c`) },
		"client.rack":    func(output string) { r.wantMatch(output, `^(.* from broker [13] to 2\b.*\n)+$`) },
	})

	assert.Equal(r.t, "the records from the nearest replicas", r.Must(readAll+"zone-b | sort"), fromLeaders)
	assert.Equal(r.t, "the records for a zone without brokers", r.Must(readAll+"ZONE-B | sort"), fromLeaders)
}

// rotatePasswords keeps an application running throughout, first as one user and then as the other.
func (r reader) rotatePasswords() {
	const denied = "error TOPIC_AUTHORIZATION_FAILED"
	first := r.startApplication("billing.conf first billing")
	overlooked := r.startApplication("billing.conf overlooked")
	first.awaitPrinted("read first-0\n")
	overlooked.awaitProgress()
	var second *application

	r.follow("rotating-passwords.md", map[string]func(string){
		"acl rights billing": func(output string) { r.wantMatch(output, "Role:billing") },
		"> billing-2.conf": func(string) {
			second = r.startApplication("billing-2.conf second billing")
			second.awaitProgress()
			// The rebalance must end first. If librdkafka closes during one, it can leave the group before it commits.
			await.Match(r.t, second.output.String, `(?m)^read `)
			first.awaitProgress()
			first.stop()
		},
		"role unassign": func(string) {
			overlooked.awaitPrinted(denied)
			overlooked.stop()
		},
		"user delete": func(string) {
			r.awaitFailedLogin("gregor topic list --client-config billing.properties")
			second.awaitProgress()
			r.checkNothingWasMissed(first, second)
		},
		"user password admin": func(string) { r.awaitFailedLogin("gregor topic list") },
		"--deny":              func(string) { second.awaitPrinted(denied) },
	})
}

func (r reader) checkNothingWasMissed(first, second *application) {
	sent := slices.Concat(first.printed("sent"), second.printed("sent"))
	await.Until(r.t, "the group has read each acknowledged record", func() (bool, string) {
		read := slices.Concat(first.printed("read"), second.printed("read"))
		unread := slices.DeleteFunc(slices.Clone(sent), func(value string) bool { return slices.Contains(read, value) })
		return len(unread) == 0, strings.Join(unread, " ")
	})
	assert.Equal(r.t, "the errors during the rotation", len(slices.Concat(first.printed("error"), second.printed("error"))), 0)
	if slices.Contains(second.printed("read"), "first-0") {
		r.t.Error("the second user has read the topic from its start, want it to continue at the group's offsets")
	}
}

// application is a process of application.py.
type application struct {
	t       *testing.T
	process *process.Process
	input   io.Closer
	output  process.Output
}

func (r reader) startApplication(arguments string) *application {
	script := assert.Must(filepath.Abs("application.py"))
	cmd := r.Command(r.t.Context(), "exec "+fixture.Cache("python", "bin", "python")+" "+script+" "+arguments)
	a := &application{t: r.t, input: assert.Must(cmd.StdinPipe())}
	cmd.Stdout, cmd.Stderr = &a.output, &a.output
	a.process = process.StartInTest(r.t, cmd)
	return a
}

// printed returns the values of the application's lines that begin with a word.
func (a *application) printed(word string) (values []string) {
	for _, line := range regexp.MustCompile(`(?m)^`+word+` (\S+)\n`).FindAllStringSubmatch(a.output.String(), -1) {
		values = append(values, line[1])
	}
	return values
}

func (a *application) awaitPrinted(text string) {
	a.t.Helper()
	await.Match(a.t, a.output.String, regexp.QuoteMeta(text))
}

func (a *application) awaitProgress() {
	a.t.Helper()
	before := len(a.printed("sent"))
	await.Until(a.t, "a further record is acknowledged", func() (bool, string) {
		return len(a.printed("sent")) > before, a.output.String()
	})
}

func (a *application) stop() {
	assert.NoError(a.t, a.input.Close())
	if err := a.process.Wait(); err != nil {
		a.t.Fatalf("the application: %v\n%s", err, &a.output)
	}
}
