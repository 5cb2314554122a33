// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

func TestConsumersLeaveTheirGroupWhenTheirPipeCloses(t *testing.T) {
	t.Parallel()
	p := newProcess(t, "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1")
	p.start()
	cl := client(t, p.addr, kgo.AllowAutoTopicCreation())
	var records []*kgo.Record
	for range 3000 { // Their text is larger than the buffer of a pipe.
		records = append(records, &kgo.Record{Topic: "t", Value: []byte(strings.Repeat("x", 500))})
	}
	assert.NoError(t, cl.ProduceSync(within(t, time.Minute), records...).FirstErr())

	for group, c := range map[string]struct {
		line   string
		status int
	}{
		"own":        {"consume t --group own -b", 141},
		"console":    {"kafka-console-consumer --topic t --from-beginning --group console --bootstrap-server", 0},
		"verifiable": {"kafka-verifiable-consumer --topic t --verbose --group-id verifiable --bootstrap-server", 0},
	} {
		assert.Equal(t, c.line+": the exit status", readThreeLines(t, c.line+" "+p.addr), c.status)
		described, _ := kadm.NewClient(cl).DescribeGroups(within(t, time.Minute), group) // A group without offsets may be gone.
		assert.Equal(t, c.line+": the members", len(described[group].Members), 0)
	}
}

// readThreeLines does to a command what head -3 does, and returns the command's exit status.
func readThreeLines(t *testing.T, line string) int {
	cmd := exec.CommandContext(within(t, time.Minute), os.Args[0], strings.Fields(line)...)
	cmd.Env = append(os.Environ(), asGregor+"=1")
	assert.Must(cmd.StdinPipe())
	out := assert.Must(cmd.StdoutPipe())
	assert.NoError(t, cmd.Start())

	lines := bufio.NewReader(out)
	for range 3 {
		_, err := lines.ReadString('\n')
		assert.NoError(t, err)
	}
	assert.NoError(t, out.Close())
	_ = cmd.Wait() // The status is returned.
	return cmd.ProcessState.ExitCode()
}
