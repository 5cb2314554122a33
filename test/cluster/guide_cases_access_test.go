// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"gregor/internal/testing/assert"
)

func accessProcedures() []procedure {
	const prune = "gregor apply -f shop/ --prune --prefix shop."
	return []procedure{
		{
			name: "UsersAndRights",
			sections: []string{
				"authentication.md#SCRAM users", "access-control.md#Grant permissions", "roles.md#Roles",
				"roles.md#Roles as ACLs",
				"access-control.md#Quotas", "audit.md#The topic",
			},
			prepare: func(r *rehearsal) {
				r.write("password.txt", password)
				r.write("alice.properties", r.site.loginProperties("alice")...)
				r.replace("--bootstrap-server localhost:9092 --command-config admin.properties", r.localize("--bootstrap-server node1:9092"))
				r.replace("format ...", "format --config format.properties --standalone --cluster-id 5L6g3nShT-eMCtK--X86sw")
				r.replace("password=...", "password="+password)
				r.write("format.properties", "process.roles=controller", "node.id=1", "listeners=CONTROLLER://localhost:9093",
					"controller.listener.names=CONTROLLER", "controller.quorum.bootstrap.servers=localhost:9093", "log.dirs=formatted")
			},
			steps: []step{
				typed("user add alice").reading("the first password\n"), typed("user password alice"), typed("user list").printing("alice"),
				typed("kafka-configs"), typed("kafka-storage format"),
				typed("acl add alice"), typed("--topic secrets --deny"), checked(readAsAlice, ""), crashOf(1),
				typed("acl list").printing("alice"), typed("acl remove alice"), checked("! "+readAsAlice, ""),
				typed("role grant"), typed("role assign"), checked(readAsAlice, ""), typed("role list").printing("alice"),
				typed("role show").printing("orders"), typed("kafka-acls"), typed("role revoke"), typed("role unassign"),
				typed("role delete"),
				checked("! "+readAsAlice, ""),
				typed("quota set --user"), typed("--client-defaults"), typed("--ip"), typed("quota remove"),
				typed("quota list").printing("consumer_byte_rate").repeated(),
				typed("write --topic audit"), typed("delete --topic audit"), typed("alter-configs --topic audit"),
			},
		},
		{
			name: "Apply", sections: []string{"apply.md#Topics, users and quotas from a file"},
			steps: []step{
				typed("gregor export"),
				checked(`sed -i 's/^topics:$/&\n  - {name: first, partitions: 1}\n  - {name: second, partitions: 1}/' cluster.yaml`, ""),
				typed("--dry-run").printing("second"), typed("--check").failing(),
				// This is what a run leaves that is killed after its first change.
				halfway(func(r *rehearsal) { r.must("gregor topic create first -p 1") }), crashOf(1),
				typed("gregor apply -f cluster.yaml"), typed("--check").repeated(),
			},
		},
		{
			name: "ApplyWithPruning", sections: []string{"apply.md#Delete what the files leave out"},
			prepare: func(r *rehearsal) { r.write("shop/topics.yaml", "topics: [{name: shop.declared, partitions: 1}]") },
			steps: []step{
				checked("gregor topic create shop.first shop.second -p 1", ""),
				checked("gregor topic create shop.guarded -p 1 -c gregor.protected=true", ""),
				typed("--dry-run").printing("shop.second").repeated(),
				// There is no terminal on which to answer.
				typed(prune).failing().printing("--yes"), acted(func(r *rehearsal) { r.replace(prune, prune+" --yes") }),
				// This is what a run leaves that is killed after its first deletion.
				halfway(func(r *rehearsal) { r.must("gregor topic delete shop.first") }), crashOf(1),
				typed(prune),
				checked(`[ "$(gregor topic list | grep -o '^shop\.[a-z]*' | xargs)" = "shop.declared shop.guarded" ]`, ""),
			},
		},
		{
			name: "StandaloneConsole", sections: []string{"console-access.md#Standalone, and Apache Kafka"},
			prepare: func(r *rehearsal) {
				// Runs beside each other cannot share the default port.
				r.replace("gregor console", "gregor console --listen 127.0.0.1:0")
				r.replace("-b kafka1:9092", "--client-config "+r.site.profile()+" -b "+r.site.bootstrap())
			},
			steps: []step{
				typed("gregor console").leftRunning(), acted(awaitConsole), crashOf(1), acted(awaitConsole), acted(endConsole),
				typed("changes=never").leftRunning(), acted(awaitConsole), acted(endConsole),
			},
		},
		{
			name: "DelegationTokens", sections: []string{"authentication.md#Delegation tokens"},
			prepare: func(r *rehearsal) {
				r.site.settings = []string{"delegation.token.secret.key=" + password}
				r.write("alice.properties", r.site.loginProperties("alice")...)
				r.replace("--bootstrap-server localhost:9092 --command-config alice", "--bootstrap-server "+r.site.bootstrap()+" --command-config alice")
			},
			steps: []step{
				checked("gregor user add alice <<<"+password, ""), typed("tokens=\""), typed("--create").repeated(), crashOf(1),
				typed("--describe").printing("User:scheduler").repeated(), acted(noteHMAC), typed("--renew "), typed("--expire "),
			},
		},
		{
			name: "RenewCertificate", sections: []string{"tls.md#Renewing certificates"},
			steps: []step{
				acted(func(r *rehearsal) {
					r.write("new.crt", r.site.issueKeyStore(r.host, r.path("new.pem")))
					r.replace("listener.name.ssl.", "listener.name.clients.")
					r.replace("/etc/gregor/new.p12", r.path("new.pem"))
				}),
				typed("config set broker:1"), acted(awaitNewCertificate), crashOf(1), acted(awaitNewCertificate),
			},
		},
		{
			name: "SecureRunningCluster", sections: []string{securingSection},
			prepare: func(r *rehearsal) {
				r.site.open = true
				r.site.saveLogin(false)
				r.replace("gregor acl add", "gregor acl add alice read --topic orders")
			},
			steps: []step{
				rolled(addTLS), rolled(addSASL), acted(moveClientsToSASL), crashOf(2), rolled(turnOnACLs),
				typed("gregor acl add"),
				rolled(func(*site, *node) []string { return []string{"inter.broker.listener.name=NODES"} }), rolled(closePlaintext),
				checked(readAsAlice, ""), checked("! gregor produce orders --client-config alice.properties <<<denied", ""),
			},
		},
	}
}

const readAsAlice = "gregor consume orders --from start -n 1 --client-config alice.properties"

var consoleAddress = regexp.MustCompile(`http://\S+key=\w+`)

// awaitConsole opens the printed address as a browser does, and waits until the console lists the counted topic.
func awaitConsole(r *rehearsal) {
	r.awaitOutput(r.running, "key=")
	const curl = "curl -sSf -b cookies -c cookies "
	page := r.must(curl + "-L -o page.html -w '%{url_effective}' '" + consoleAddress.FindString(r.running.output.String()) + "'")
	r.until(curl+"-H 'Content-Type: application/json' -d {} "+page+"api/topics", `"`+countedTopic+`"`)
}

func endConsole(r *rehearsal) {
	assert.NoError(r.t, r.running.Signal(syscall.SIGINT))
	assert.NoError(r.t, r.running.expect(0, ""))
}

var hmacText = regexp.MustCompile(`[\w+/]{86}==`)

func noteHMAC(r *rehearsal) { r.replace("HMAC", hmacText.FindString(r.must("$tokens --describe"))) }

func awaitNewCertificate(r *rehearsal) {
	want, _ := pem.Decode([]byte(r.must("cat new.crt")))
	r.await("the broker presents the new certificate", func() error {
		conn, err := (&tls.Dialer{Config: r.site.tlsConfig()}).DialContext(r.t.Context(), "tcp", r.site.address(r.host))
		if err != nil {
			return err
		}
		defer conn.Close()
		if !slices.Equal(conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Raw, want.Bytes) {
			return errors.New("it presents the old one")
		}
		return nil
	})
}

const securingSection = "security.md#Secure a running cluster"

// rolled is a rolling restart that adds lines to the file of each node.
func rolled(lines func(*site, *node) []string) step {
	return acted(func(r *rehearsal) {
		for _, n := range r.site.nodes {
			n.stop()
			n.settings = append(n.settings, lines(r.site, n)...)
			r.site.boot(n)
			r.until("gregor cluster status --check --client-config "+r.site.profile()+" -b "+r.site.address(n), "")
			r.ledger.resume(r.site)
		}
	})
}

// listenersOf follows the page: all listeners are advertised but those of controllers.
func listenersOf(s *site, n *node, listeners string) []string {
	advertised := slices.DeleteFunc(strings.Split(listeners, ","), func(l string) bool { return strings.HasPrefix(l, "CONTROLLER") })
	return []string{"listeners=" + listeners, "advertised.listeners=" + strings.ReplaceAll(strings.Join(advertised, ","), "//",
		"//"+s.lab.addr(n.id))}
}

func nodeLogin(listener string, n *node) string {
	return fmt.Sprintf(`listener.name.%s.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required `+
		`username="node-%[2]d" password="secret-%[2]d" user_node-1="secret-1" user_node-2="secret-2" user_node-3="secret-3";`, listener, n.id)
}

func addTLS(s *site, n *node) []string {
	return slices.Concat(listenersOf(s, n, "PLAINTEXT://:9092,CONTROLLER://:9093,SECURE://:9094,CONTROLLERS://:9095"), s.stores(n),
		[]string{s.r.guide[securingSection].properties[0], nodeLogin("controllers", n)})
}

func addSASL(s *site, n *node) []string {
	const all = "PLAINTEXT://:9092,CONTROLLER://:9093,SECURE://:9094,CONTROLLERS://:9095,CLIENTS://:9096,NODES://:9097"
	return append(listenersOf(s, n, all),
		"listener.name.clients.sasl.enabled.mechanisms=SCRAM-SHA-512", "listener.name.nodes.sasl.enabled.mechanisms=PLAIN",
		"sasl.mechanism.inter.broker.protocol=PLAIN", nodeLogin("nodes", n), "controller.listener.names=CONTROLLERS,CONTROLLER",
		fmt.Sprintf("controller.quorum.voters=1@%s:9095,2@%s:9095,3@%s:9095", s.lab.addr(1), s.lab.addr(2), s.lab.addr(3)))
}

func moveClientsToSASL(r *rehearsal) {
	r.must("gregor user add admin <<<" + password + "; gregor user add alice <<<" + password)
	r.ledger.pause()
	r.site.port = "9096"
	r.site.saveLogin(true)
	r.write("alice.properties", r.site.loginProperties("alice")...)
	r.site.awaitHealthy()
	r.ledger.resume(r.site)
}

func turnOnACLs(s *site, n *node) []string {
	return append(listenersOf(s, n, "PLAINTEXT://:9092,CONTROLLERS://:9095,CLIENTS://:9096,NODES://:9097"),
		"controller.listener.names=CONTROLLERS", s.r.guide[securingSection].properties[1])
}

func closePlaintext(s *site, n *node) []string {
	closed := strings.NewReplacer(";User:ANONYMOUS", "", ";User:alice", "").Replace(s.r.guide[securingSection].properties[1])
	return append(listenersOf(s, n, "CONTROLLERS://:9095,CLIENTS://:9096,NODES://:9097"), closed)
}
