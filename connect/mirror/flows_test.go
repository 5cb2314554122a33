// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
)

func properties(lines ...string) connect.Config {
	c := connect.Config{}
	for pair := range strings.FieldsSeq(strings.Join(lines, " ")) {
		name, value, _ := strings.Cut(pair, "=")
		c[name] = value
	}
	return c
}

const (
	threeClusters = "clusters=A,B,C A.bootstrap.servers=a:1 B.bootstrap.servers=b:1 C.bootstrap.servers=c:1"
	noHeartbeats  = "emit.heartbeats.enabled=false"
	sameNames     = "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy"
)

func parse(t *testing.T, lines ...string) File {
	t.Helper()
	file, err := ParseFile(properties(lines...), nil)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestFlowsOfAFile(t *testing.T) {
	for _, c := range []struct{ file, targets, want string }{
		{"A->B.enabled=true " + noHeartbeats, "", "A->B:true"},
		{"A->B.enabled=true B->A.emit.heartbeats.enabled=true " + noHeartbeats, "", "A->B:true B->A:false"},
		{"A->B.enabled=true", "B", "A->B:true C->B:false"},
		{"enabled=true", "C", "A->C:true B->C:true"},
	} {
		file, err := ParseFile(properties(threeClusters, c.file), strings.Fields(c.targets))
		var got []string
		for _, f := range file.Flows {
			got = append(got, fmt.Sprintf("%s->%s:%v", f.Source, f.Target, f.Enabled))
		}
		if strings.Join(got, " ") != c.want || err != nil {
			t.Errorf("%s into %q: %v, %v, want %s", c.file, c.targets, got, err, c.want)
		}
	}
}

func TestPropertiesReachTheirWorkerAndConnectors(t *testing.T) {
	t.Setenv("MIRROR_LOGIN", "secret")
	file := parse(t, threeClusters, noHeartbeats, `A->B.enabled=true topics=all A->B.topics=own groups=g tasks.max=4 B->A.emit.heartbeats.enabled=true
		security.protocol=SSL A.security.protocol=SASL_SSL A.sasl.jaas.config=${env:MIRROR_LOGIN} A.consumer.client.rack=r
		config.providers=env config.providers.env.class=EnvVarConfigProvider B.producer.linger.ms=7 B.exactly.once.source.support=enabled
		offset.storage.replication.factor=2 A->B.producer.override.acks=all consumer.auto.offset.reset=latest`)
	f := file.Flows[0]
	source, checkpoint, heartbeat := f.Connectors[0], f.Connectors[1], f.Connectors[2]
	for _, c := range []struct {
		name string
		got  map[string]string
		want string
	}{
		{"worker", f.Worker, `bootstrap.servers=b:1 security.protocol=SSL group.id=A-mm2 offset.storage.topic=mm2-offsets.A.internal
			config.storage.topic=mm2-configs.A.internal status.storage.topic=mm2-status.A.internal producer.linger.ms=7
			exactly.once.source.support=enabled offset.storage.replication.factor=2 config.providers=env sasl.jaas.config= tasks.max=`},
		{"source", source, `name=MirrorSourceConnector connector.class=org.apache.kafka.connect.mirror.MirrorSourceConnector enabled=true
			source.cluster.alias=A target.cluster.alias=B topics=own tasks.max=4 source.cluster.bootstrap.servers=a:1
			source.cluster.security.protocol=SASL_SSL target.cluster.security.protocol=SSL source.consumer.client.rack=r
			source.cluster.sasl.jaas.config=${env:MIRROR_LOGIN} producer.override.acks=all groups= security.protocol=
			consumer.auto.offset.reset=`},
		{"checkpoint", checkpoint, "name=MirrorCheckpointConnector topics=own groups=g"},
		{"heartbeat", heartbeat, "name=MirrorHeartbeatConnector target.cluster.bootstrap.servers=b:1 topics= source.cluster.sasl.jaas.config="},
		{"disabled source", file.Flows[1].Connectors[0], "enabled=false source.cluster.alias=B source.cluster.bootstrap.servers="},
	} {
		for name, want := range properties(c.want) {
			if c.got[name] != want {
				t.Errorf("%s: %s = %q, want %q", c.name, name, c.got[name], want)
			}
		}
	}
	if len(file.Warnings) != 1 || !strings.Contains(file.Warnings[0], "consumer.auto.offset.reset has no effect") {
		t.Errorf("the warnings are %q, want one about consumer.auto.offset.reset", file.Warnings)
	}
}

func TestWarningsOfAFile(t *testing.T) {
	const both = sameNames + " A->B.enabled=true B->A.enabled=true "
	for line, want := range map[string]string{
		both: "in a circle (A->B->A)",
		both + "A->B.topics=orders.* B->A.topics=bills,orders-eu":                                 "named orders-eu is not copied",
		sameNames + " A->B.enabled=true B->C.enabled=true C->A.enabled=true topics=t":             "(A->B->C->A)",
		"A->B.enabled=true B->A.enabled=true source.cluster.alias= replication.policy.separator=": "in a circle",
		"A->B.enabled=true A.bootstrap.servers= " + noHeartbeats:                                  "set A.bootstrap.servers",
		"A->B.enabled=true B.producer.interceptor.classes=a.B":                                    "a.B of B.producer.interceptor.classes is not loaded",
		"A->B.enabled=true topic=a":                                                               "did you mean topics?",
		"A->B.enabled=true A->D.topics=a":                                                         "A->D.topics has no effect",
		"A->B.enable=true":                                                                        "only heartbeats are written",
	} {
		if got := parse(t, threeClusters, line).Warnings; len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: the warnings are %q, want %q", line, got, want)
		}
	}
}

func TestBadFiles(t *testing.T) {
	for _, c := range []struct{ file, targets, want string }{
		{"clusters=A", "", "at least two clusters"},
		{"A->B.enabled=true", "D", "--clusters names D"},
		{noHeartbeats, "", "SOURCE->TARGET.enabled=true"},
		{"A->B.enabled=true B.bootstrap.servers=", "B", "set B.bootstrap.servers"},
		{"A->B.enabled=true dedicated.mode.enable.internal.rest=yes", "", "either true or false"},
	} {
		if _, err := ParseFile(properties(threeClusters, c.file), strings.Fields(c.targets)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: the error is %v, want %q", c.file, err, c.want)
		}
	}
}

func TestACircleIsFoundWhenItsTopicExists(t *testing.T) {
	parse(t, threeClusters, "A->B.enabled=true B->A.enabled=true")
	file := parse(t, threeClusters, noHeartbeats, sameNames, "A->B.enabled=true B->A.enabled=true A->B.topics=orders.* B->A.topics=.*-eu")
	check := file.Flows[0].Plugins[0].Source().(*sourceConnector).checkTopic
	for topic, refused := range map[string]bool{"orders-eu": true, "orders-us": false, "heartbeats": false} {
		if err := check(topic, nil); (err != nil) != refused {
			t.Errorf("%s: the error is %v, want a refusal: %v", topic, err, refused)
		}
	}
}

func TestAFlowOfAnotherProcessClosesACircleOnceItHasRun(t *testing.T) {
	file, err := ParseFile(properties(threeClusters, noHeartbeats, sameNames, "A->B.enabled=true B->A.enabled=true"), []string{"B"})
	if err != nil || len(file.Warnings) > 0 {
		t.Fatal(err, file.Warnings)
	}
	check := file.Flows[0].Plugins[0].Source().(*sourceConnector).checkTopic
	for inSource, refused := range map[string]bool{"mm2-configs.B.internal": true, "mm2-configs.C.internal": false} {
		if err := check("t", func(topic string) bool { return topic == inSource }); (err != nil) != refused {
			t.Errorf("with %s the error is %v, want a refusal: %v", inSource, err, refused)
		}
	}
}
