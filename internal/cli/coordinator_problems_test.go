// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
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
	look := func() (lines []string, findings []finding) {
		t.Helper()
		v, err := viewCluster(ctx, cl, adm)
		if err != nil {
			t.Fatal(err)
		}
		return v.coordinatorMessages(ctx, cl), checkCoordinators(ctx, cl, 1)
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
	if len(findings) != 1 || findings[0].State != stateWarning || !strings.HasPrefix(findings[0].Found, want) {
		t.Errorf("doctor finds %+v", findings)
	}
}

func TestCoordinatorProblemInWords(t *testing.T) {
	t.Parallel()
	got := coordinatorProblem{Topic: "__transaction_state", Partition: 3, Failing: "the disk is away"}.text()
	if got != "cannot load __transaction_state-3, whose transactions wait: the disk is away" {
		t.Error(got)
	}
}
