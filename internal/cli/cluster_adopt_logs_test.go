// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

var adoptCommand = regexp.MustCompile(`cluster adopt-logs \d+ [\w-]{22}`)

// awaitAdoptCommand returns the command that the status names for moved logs, which it must not call lost.
func awaitAdoptCommand(t *testing.T, addr string) (line string) {
	t.Helper()
	await.Until(t, "the status names the command", func() (bool, string) {
		out, _ := runLine(t, "cluster status -b "+addr)
		line = adoptCommand.FindString(out)
		return line != "" && strings.Contains(out, "no leader") && !acceptCommand.MatchString(out), out
	})
	return line
}

// replaceSecondDisk leaves an empty disk at /two, and the former disk at /old.
func replaceSecondDisk(t *testing.T, disk vfs.FS) {
	t.Helper()
	assert.NoError(t, errors.Join(disk.Rename("/two", "/old"), disk.MkdirAll("/two")))
}

func TestMovedLogsKeepTheirRecords(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, target, command string
		isMovedLate           bool
	}{
		{"to the new disk", "/two", "adopt-logs", false},
		{"to the other disk", "/one", "adopt-logs", false},
		{"after the start", "/two", "adopt-logs", true},
		{"and the loss is accepted", "/two", "accept-directory-loss", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			b := brokertest.Start(t, brokertest.Override("log.dirs=/one,/two"))
			user := terminal{t, []string{"-b", b.Addr()}}
			b.Topic("t", 1) // The metadata log is in the first directory, so the topic gets the second.
			b.Topic("u", 2)
			user.expect("kept\n", "produce t", 0, "")
			b.Stop()
			replaceSecondDisk(t, b.Disk())

			// This run also stores the replicas' directory in the metadata, if the first run has not.
			b.Restart()
			accept := awaitAcceptCommand(t, b.Addr())
			user.expect("", strings.Replace(accept, "accept-directory-loss", "adopt-logs", 1), 1, "has no logs")
			await.True(t, "no leader", func() bool {
				out, _ := runLine(t, "cluster status -b "+b.Addr())
				return strings.Contains(out, "no leader")
			})
			if !c.isMovedLate {
				b.Stop()
			}
			assert.NoError(t, b.Disk().Rename("/old/t-0", c.target+"/t-0"))
			if c.isMovedLate {
				user.expect("", accept, 1, "may have the missing records")
				b.Stop()
			}

			b.Restart()
			line := strings.Replace(awaitAdoptCommand(t, b.Addr()), "adopt-logs", c.command, 1)
			user.expect("", line, 0, "t-0 continues with the log that was found")
			assert.Equal(t, "the records", user.expect("", "consume t", 0, ""), "kept\n")
			if c.command == "adopt-logs" { // A partition of u was not moved, and still waits.
				user.expect("", awaitAcceptCommand(t, b.Addr()), 0, "starts again")
			}
			awaitHealthy(t, b.Addr())
		})
	}
}

func TestMovedLogWinsAgainstAShorterReplica(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, brokertest.Override("log.dirs=/one,/two"))
	addr := c.Broker(1).Addr()
	local, user := terminal{t, nil}, terminal{t, []string{"-b", addr}}
	local.expect("", "kafka-topics --create --topic t --replica-assignment 2:3 --config min.insync.replicas=1 --bootstrap-server "+addr, 0, "")
	user.expect("both\n", "produce t", 0, "")

	admin := kadm.NewClient(assert.Must(kgo.NewClient(kgo.SeedBrokers(addr))))
	defer admin.Close()
	c.Broker(2).Stop()
	await.True(t, "broker 3 alone", func() bool {
		m, err := admin.Metadata(t.Context(), "t")
		return err == nil && len(m.Topics["t"].Partitions[0].ISR) == 1
	})
	user.expect("only on 3\n", "produce t", 0, "")
	c.Broker(3).Stop()
	replaceSecondDisk(t, c.Broker(3).Disk())
	assert.NoError(t, c.Broker(3).Disk().Rename("/old/t-0", "/two/t-0"))
	c.Restart()

	adopt := awaitAdoptCommand(t, addr)
	await.True(t, "broker 3 knows that broker 2 runs", func() bool {
		return strings.Contains(user.expect("", adopt+" --dry-run", 0, "nothing was changed"), "the log that was found")
	})

	user.expect("", adopt, 0, "the logs are adopted")
	awaitHealthy(t, addr)
	assert.Equal(t, "the records", user.expect("", "consume t", 0, ""), "both\nonly on 3\n")
}

func TestLogsThatWereMovedAfterACrashAreNotAdopted(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("log.dirs=/one,/two"))
	user := terminal{t, []string{"-b", b.Addr()}}
	b.Topic("t", 1)
	user.expect("kept\n", "produce t", 0, "")
	b.Stop()
	b.Restart() // This run stores the replica's directory in the metadata, if the first run has not.
	awaitHealthy(t, b.Addr())
	b.Kill()
	replaceSecondDisk(t, b.Disk())
	assert.NoError(t, b.Disk().Rename("/old/t-0", "/two/t-0"))
	b.Restart()

	accept := awaitAcceptCommand(t, b.Addr())
	user.expect("", strings.Replace(accept, "accept-directory-loss", "adopt-logs", 1), 1, "not stopped cleanly")
	user.expect("", accept, 0, "the loss is accepted")
	assert.Equal(t, "the records", user.expect("", "consume t", 0, ""), "kept\n")
}
