// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/cli/cluster"
)

// Status and doctor report the offset of a group's lost record.
func TestLostRecordsOfCoordinators(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("offsets.topic.num.partitions=1"))
	b.Topic("orders", 1)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	o := kadm.Offsets{}
	o.Add(kadm.Offset{Topic: "orders", At: 5, LeaderEpoch: -1})
	if err := adm.CommitAllOffsets(ctx, "billing", o); err != nil {
		t.Fatal(err)
	}
	look := func() (lines []string, findings []cluster.Finding) {
		t.Helper()
		var status cluster.StatusReport
		out, _ := runLine(t, "cluster status --json -b "+b.Addr())
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			t.Fatal(err)
		}
		return status.Problems, doctorFindings(t, b, "coordinator of")
	}
	if lines, findings := look(); len(lines)+len(findings) != 0 {
		t.Errorf("all is well: %q, %+v", lines, findings)
	}
	b.Stop()
	f, err := b.Disk().OpenRW("/data/__consumer_offsets-0/00000000000000000000.log")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{0xff}, 70); err != nil { // within the first batch
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	b.Restart()
	lines, findings := look()
	want := "broker 1 has lost records of __consumer_offsets-0, at offset 0; "
	if len(lines) != 1 || !strings.HasPrefix(lines[0], want) || !strings.Contains(lines[0], "checksum") {
		t.Errorf("status tells %q", lines)
	}
	if len(findings) != 1 || findings[0].State != "warning" || !strings.HasPrefix(findings[0].Found, want) {
		t.Errorf("doctor finds %+v", findings)
	}
}

func TestDamageCheckOfDoctor(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("t", 1)
	if fs := doctorFindings(t, b, "damaged records"); len(fs) != 1 || fs[0].State != "ok" {
		t.Errorf("findings = %+v, want one that is ok", fs)
	}
}

// doctorFindings returns the findings of the checks whose name has the prefix.
func doctorFindings(t *testing.T, b *brokertest.Broker, prefix string) []cluster.Finding {
	t.Helper()
	var all []cluster.Finding
	out, _ := runLine(t, "doctor --json -b "+b.Addr())
	if err := json.Unmarshal([]byte(out), &all); err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(all, func(f cluster.Finding) bool { return !strings.HasPrefix(f.Check, prefix) })
}
