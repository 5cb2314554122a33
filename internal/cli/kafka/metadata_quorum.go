// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

func metadataQuorumArguments() *java.Arguments {
	a := java.NewArguments("kafka-metadata-quorum", "Shows and changes the quorum of controllers.")
	a.RequireOneOf(
		a.Store("--bootstrap-server").Help("Brokers to ask: host:port with commas between."),
		a.Store("--bootstrap-controller").Help("Controllers to ask: host:port with commas between."),
	)
	a.Store("--command-config").Help("File of client properties; for add-controller the controller's server.properties too.")
	d := a.Sub("describe", "Show the quorum.")
	d.Toggle("--status").Help("A summary.")
	d.Toggle("--replication").Help("How far each copy of the metadata log is.")
	d.Toggle("--human-readable").Help("Say how long ago, in the place of times.")
	a.Sub("add-controller", "Let the controller that --command-config describes vote.").
		Toggle("--dry-run").Help("Only print what would be done.")
	r := a.Sub("remove-controller", "Let a controller vote no more.")
	r.Store("--controller-id", "-i").Integer().Bits(32).Required().Help("The controller's node id.")
	r.Store("--controller-directory-id", "-d").Required().Help("The id of its metadata log directory.")
	r.Toggle("--dry-run").Help("Only print what would be done.")
	r.Toggle("--unregister").Help("Forget the controller as well, once it votes no more.")
	return a
}

func runMetadataQuorum(ctx context.Context, e *Env, args []string) error {
	ns, err := metadataQuorumArguments().Parse(e.Out, args)
	if err != nil {
		return err
	}
	file := ns.Get("command_config")
	if file != "" && existing(file) == "" {
		return java.Failf("Properties file %s does not exist.", file)
	}
	conf, err := loadProperties(file)
	if err != nil {
		return err
	}
	a, err := newClusterClient(e, conf, ns)
	if err != nil {
		return err
	}
	defer a.cl.Close()
	switch ns.Get("command") {
	case "describe":
		return describeQuorumCommand(ctx, e, a, ns)
	case "add-controller":
		if file == "" {
			return java.Failf("You must supply the configuration file of the controller you are adding when using add-controller.")
		}
		return addController(ctx, e, a, ns, conf)
	}
	return removeController(ctx, e, a, ns)
}

func describeQuorumCommand(ctx context.Context, e *Env, a clusterClient, ns *java.Namespace) error {
	status, replication := ns.On("status"), ns.On("replication")
	switch {
	case status && replication:
		return java.Failf("Only one of --status or --replication should be specified with describe sub-command")
	case !status && !replication:
		return java.Failf("One of --status or --replication must be specified with describe sub-command")
	case status && ns.On("human_readable"):
		return java.Failf("The option --human-readable is only supported along with --replication")
	}
	q, err := askQuorum(ctx, a)
	if err != nil {
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, "describeMetadataQuorum")))
	}
	if replication {
		return q.printReplication(e, ns.On("human_readable"))
	}
	id, err := askClusterID(ctx, a.request, a.direct != nil)
	if err != nil {
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, "describeCluster")))
	}
	return q.printStatus(e, id)
}

// askClusterID asks a broker or a controller for the cluster's id.
//
// Differs from Kafka, whose tool fails at a controller if the user may not alter the cluster. Gregor's controllers also describe the
// brokers, which needs no rights, so a user who may only describe the quorum gets the id too.
func askClusterID(ctx context.Context, send func(context.Context, kmsg.Request) (kmsg.Response, error), controller bool) (string, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	if controller {
		req.EndpointType = 2 // Kafka's controllers answer nothing else.
	}
	raw, err := send(ctx, req)
	if err != nil {
		return "", err
	}
	resp := raw.(*kmsg.DescribeClusterResponse)
	if resp.ErrorCode != 0 && controller {
		// If the request for the brokers fails too, the first error is reported, because the first error names the cause.
		id, err := askClusterID(ctx, send, false)
		if err == nil && id != "" {
			return id, nil
		}
	}
	return resp.ClusterID, client.CodeError(resp.ErrorCode, resp.ErrorMessage)
}

// quorumInfo is an answer of DescribeQuorum.
type quorumInfo struct {
	part   kmsg.DescribeQuorumResponseTopicPartition
	nodes  []kmsg.DescribeQuorumResponseNode
	leader kmsg.DescribeQuorumResponseTopicPartitionReplicaState
}

func askQuorum(ctx context.Context, a clusterClient) (q quorumInfo, err error) {
	if q.part, q.nodes, err = client.DescribeQuorum(ctx, a.request); err != nil {
		return q, err
	}
	i := slices.IndexFunc(q.part.CurrentVoters, func(r kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool {
		return r.ReplicaID == q.part.LeaderID
	})
	if i < 0 {
		return q, fmt.Errorf("the leader %d is not among the voters", q.part.LeaderID)
	}
	q.leader = q.part.CurrentVoters[i]
	return q, nil
}

func (q *quorumInfo) printStatus(e *Env, cluster string) error {
	slowest := slices.MinFunc(q.part.CurrentVoters, func(a, b kmsg.DescribeQuorumResponseTopicPartitionReplicaState) int {
		return int(max(min(a.LogEndOffset-b.LogEndOffset, 1), -1))
	})
	lag, lagMs := q.leader.LogEndOffset-slowest.LogEndOffset, int64(-1)
	switch {
	case slowest.ReplicaID == q.leader.ReplicaID:
		lagMs = 0
	case q.leader.LastCaughtUpTimestamp >= 0 && slowest.LastCaughtUpTimestamp >= 0:
		lagMs = q.leader.LastCaughtUpTimestamp - slowest.LastCaughtUpTimestamp
	}
	e.printf("ClusterId:              %s\n", cluster)
	e.printf("LeaderId:               %d\n", q.part.LeaderID)
	e.printf("LeaderEpoch:            %d\n", q.part.LeaderEpoch)
	e.printf("HighWatermark:          %d\n", q.part.HighWatermark)
	e.printf("MaxFollowerLag:         %d\n", lag)
	e.printf("MaxFollowerLagTimeMs:   %d\n", lagMs)
	e.printf("CurrentVoters:          %s\n", q.members(q.part.CurrentVoters))
	e.printf("CurrentObservers:       %s\n", q.members(q.part.Observers))
	return nil
}

func (q *quorumInfo) members(rs []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) string {
	var out []string
	for _, r := range rs {
		text := fmt.Sprintf(`{"id": %d`, r.ReplicaID)
		if r.ReplicaDirectoryID != [16]byte{} {
			text += fmt.Sprintf(`, "directoryId": "%s"`, java.UUIDText(r.ReplicaDirectoryID))
		}
		var ends []string
		for _, n := range q.nodes {
			for _, l := range n.Listeners {
				if n.NodeID == r.ReplicaID {
					ends = append(ends, `"`+endpointText(l.Name, l.Host, l.Port)+`"`)
				}
			}
		}
		if len(ends) > 0 {
			text += `, "endpoints": [` + strings.Join(ends, ", ") + "]"
		}
		out = append(out, text+"}")
	}
	return "[" + strings.Join(out, ", ") + "]"
}

func endpointText(name, host string, port uint16) string {
	return name + "://" + net.JoinHostPort(host, strconv.Itoa(int(port)))
}

func (q *quorumInfo) printReplication(e *Env, human bool) error {
	rows := [][]string{{"NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status"}}
	now := time.Now().UnixMilli()
	when := func(ms int64) string {
		if ms < 0 || !human {
			return strconv.FormatInt(ms, 10)
		}
		return fmt.Sprintf("%d ms ago", max(now-ms, 0))
	}
	add := func(rs []kmsg.DescribeQuorumResponseTopicPartitionReplicaState, status string, which func(id int32) bool) {
		for _, r := range rs {
			if which(r.ReplicaID) {
				rows = append(rows, []string{
					strconv.Itoa(int(r.ReplicaID)), java.UUIDText(r.ReplicaDirectoryID), strconv.FormatInt(r.LogEndOffset, 10),
					strconv.FormatInt(q.leader.LogEndOffset-r.LogEndOffset, 10),
					when(r.LastFetchTimestamp), when(r.LastCaughtUpTimestamp), status,
				})
			}
		}
	}
	leader := q.part.LeaderID
	add(q.part.CurrentVoters, "Leader", func(id int32) bool { return id == leader })
	add(q.part.CurrentVoters, "Follower", func(id int32) bool { return id != leader })
	add(q.part.Observers, "Observer", func(int32) bool { return true })
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], len(cell))
		}
	}
	for _, row := range rows {
		var b strings.Builder
		for i, cell := range row {
			fmt.Fprintf(&b, "%-*s\t", widths[i], cell)
		}
		e.println(b.String())
	}
	return nil
}

// addController lets the controller of a server.properties file vote.
func addController(ctx context.Context, e *Env, a clusterClient, ns *java.Namespace, conf client.Properties) error {
	notOne := func(what string) error {
		return java.Failf("%s configuration file. Is this a valid controller configuration file?", what)
	}

	text, ok := conf["node.id"]
	if !ok {
		return notOne("node.id not found in")
	}
	id, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
	switch {
	case err != nil:
		return java.Failf("For input string: \"%s\"", text)
	case id < 0:
		return notOne("node.id was negative in")
	case !strings.Contains(conf["process.roles"], "controller"):
		return notOne("process.roles did not contain 'controller' in")
	}

	_, metadata := conf["metadata.log.dir"]
	if _, dirs := conf["log.dirs"]; !metadata && !dirs {
		return java.Failf("Neither metadata.log.dir nor log.dirs were found. Is this a valid controller configuration file?")
	}
	controller, err := readNodeConf(conf)
	if err != nil {
		return err
	}
	dir, err := directoryOf(controller.metadataDir)
	if err != nil {
		return err
	}
	ends, err := controller.controllerListeners()
	if err != nil {
		return err
	}

	done := "DRY RUN of adding"
	if !ns.On("dry_run") {
		done = "Added"
		req := kmsg.NewPtrAddRaftVoterRequest()
		req.VoterID = int32(id)
		req.VoterDirectoryID = dir
		for _, x := range ends {
			l := kmsg.NewAddRaftVoterRequestListener()
			l.Name, l.Host, l.Port = x.Listener, x.Host, x.Port
			req.Listeners = append(req.Listeners, l)
		}
		raw, err := a.request(ctx, req)
		if err == nil {
			resp := raw.(*kmsg.AddRaftVoterResponse)
			err = client.WithMessage(kerr.ErrorForCode(resp.ErrorCode), resp.ErrorMessage)
		}
		if err != nil {
			return java.Failf("%s", java.ExceptionText(client.RequestError(err, "addRaftVoter")))
		}
	}

	var words []string
	for _, x := range ends {
		words = append(words, endpointText(x.Listener, x.Host, x.Port))
	}
	e.printf("%s controller %d with directory id %s and endpoints: %s\n", done, id, java.UUIDText(dir), strings.Join(words, ", "))
	return nil
}

// directoryOf reads the id of a formatted directory.
func directoryOf(dir string) (id [16]byte, err error) {
	path := filepath.Join(dir, metaFile)
	if _, err := os.Stat(path); err != nil {
		return id, java.Failf("Unable to read meta.properties from %s", dir)
	}
	p, err := loadProperties(path)
	if err != nil {
		return id, err
	}
	text, ok := p["directory.id"]
	if !ok {
		return id, java.Failf("No directory id found in %s", dir)
	}
	// A controller that lost its metadata log votes under an id of its own.
	voter, err := loadProperties(existing(filepath.Join(dir, node.VoterIDFile)))
	if err != nil {
		return id, err
	}
	if voter["directory.id"] == text {
		text = voter["voter.id"]
	}
	if id, err = java.ParseUUID(text); err != nil {
		return id, java.Failf("%s: %s", path, err)
	}
	return id, nil
}

// controllerListeners are where a controller is reached, one endpoint for each
// of controller.listener.names.
//
// Differs from Kafka: without that setting it is the listener that stands
// first, as it is for the server.
func (n nodeConf) controllerListeners() (out []meta.Endpoint, err error) {
	names := n.controllers
	if len(names) == 0 {
		names = []string{n.controllerListener()}
	}
	for _, name := range names {
		n.controllers = []string{name}
		v, err := n.asVoter([16]byte{})
		if err != nil {
			return nil, java.Failf("%s", err)
		}
		if len(v.Endpoints) == 0 {
			return nil, java.Failf("Cannot find information about controller listener name: %s", strings.ToUpper(name))
		}
		out = append(out, v.Endpoints...)
	}
	return out, nil
}
