// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
)

// clusterID is the id of both clusters.
const clusterID = "aW50ZXJvcC1vZi1ncmVnbw"

// Server is a node with a directory of its own.
type Server struct {
	*Broker
	node localgregor.Node
}

// program is Kafka or Gregor: the commands that format a directory and run a node.
type program struct {
	name        string
	format, run []string
}

func kafkaProgram(libs string) program {
	java := []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-cp", filepath.Join(libs, "*")}
	return program{
		name:   "kafka",
		format: slices.Concat(java, []string{"kafka.tools.StorageTool"}),
		run:    slices.Concat(java, []string{"kafka.Kafka"}),
	}
}

func gregorProgram(path string) program {
	return program{name: "gregor", format: []string{path, "kafka-storage"}, run: []string{path, "server", "--config"}}
}

// StartKafka formats and starts Apache Kafka, whose jars are in libs.
func StartKafka(libs, dir string) (*Server, error) { return kafkaProgram(libs).startAlone(dir) }

// StartGregor formats and starts the program gregor.
func StartGregor(path, dir string) (*Server, error) { return gregorProgram(path).startAlone(dir) }

func (p program) startAlone(dir string) (*Server, error) {
	controller, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	return p.start(dir, 1, controller)
}

// start formats and runs the broker with an id. Broker 1 is also the only controller.
func (p program) start(dir string, id int, controller string, more ...string) (*Server, error) {
	addr, err := freeport.Addr()
	if err != nil {
		return nil, err
	}

	base := filepath.Join(dir, fmt.Sprint(p.name, id))
	roles, listeners := "broker", "PLAINTEXT://"+addr
	format := slices.Concat(p.format[1:], []string{"format", "-t", clusterID, "-c", base + ".properties"})
	if id == 1 {
		roles = "broker,controller"
		listeners += ",CONTROLLER://" + controller
		format = append(format, "--standalone")
	}
	settings := strings.Join(append([]string{
		"process.roles=" + roles, fmt.Sprint("node.id=", id), "controller.listener.names=CONTROLLER",
		"listeners=" + listeners, "advertised.listeners=" + listeners,
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
		"controller.quorum.bootstrap.servers=" + controller, "log.dirs=" + base,
		"offsets.topic.replication.factor=1", "offsets.topic.num.partitions=3",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=3",
		"group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1", "share.coordinator.state.topic.num.partitions=1",
		"group.initial.rebalance.delay.ms=0",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS", // for requests about ACLs
	}, more...), "\n")
	if err := os.WriteFile(base+".properties", []byte(settings+"\n"), 0o600); err != nil {
		return nil, err
	}
	if out, err := exec.Command(p.format[0], format...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: format: %w: %s", p.name, err, out)
	}

	s := &Server{
		Broker: NewBroker(p.name, addr, base),
		node:   localgregor.Node{Addr: addr, LogFile: base + ".log", Env: []string{"GREGOR_GREGOR_HTTP_LISTENER=none"}},
	}
	return s, s.node.LaunchCommand(slices.Concat(p.run, []string{base + ".properties"})...)
}

// Await waits until the broker serves clients.
func (s *Server) Await(timeout time.Duration) error { return s.awaitBrokers(1, timeout) }

// awaitBrokers waits until the broker serves clients, and knows of n brokers.
func (s *Server) awaitBrokers(n int, timeout time.Duration) error {
	err := localgregor.Cluster{&s.node}.Await(context.Background(), timeout, func() error {
		if m, ok := s.ask(frameOf(kmsg.NewPtrMetadataRequest())).resp.(*kmsg.MetadataResponse); !ok || len(m.Brokers) != n {
			return fmt.Errorf("it does not list %d brokers", n)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", s.Name, err, s.node.Output())
	}
	return nil
}

// Stop ends the process.
func (s *Server) Stop() {
	s.Close()
	s.node.Kill()
}
