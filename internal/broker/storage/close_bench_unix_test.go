// SPDX-License-Identifier: Apache-2.0

//go:build unix

package storage

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
)

// BenchmarkCleanStop closes a directory in which every log was written to. Run it with -benchtime=1x.
func BenchmarkCleanStop(b *testing.B) {
	logs, producers := 12_000, 1_000_000
	if testing.Short() {
		logs, producers = 120, 10_000
	}

	for _, c := range []struct {
		name            string
		logs, producers int
	}{{fmt.Sprint("logs=", logs), logs, 1}, {fmt.Sprint("producers=", producers), 1, producers}} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			var cpu time.Duration
			for range b.N {
				b.StopTimer()
				d := writtenDir(b, c.logs, c.producers)
				b.StartTimer()
				before := processorTime(b)
				if err := d.Close(); err != nil {
					b.Fatal(err)
				}
				cpu += processorTime(b) - before
			}
			b.ReportMetric(cpu.Seconds()/float64(b.N), "cpu-s/op")
		})
	}
}

// writtenDir returns a directory in whose logs each producer has written a batch.
func writtenDir(b *testing.B, logs, producers int) *Dir {
	d := openTestDir(b, vfs.OS(), b.TempDir(), Events{})
	for i := range int32(logs) {
		l, err := d.Open(Name{"t", i}, testID, LogConfig{Create: true}.WithDefaults())
		if err != nil {
			b.Fatal(err)
		}
		for id := range int64(producers) {
			builder := batch.NewBuilder(batch.None)
			builder.SetProducer(id, 0, 0)
			builder.Append(time.Now().UnixMilli(), nil, []byte("x"))
			v, err := builder.Bytes()
			if err != nil {
				b.Fatal(err)
			}
			if _, err := l.Append(v, Append{LeaderEpoch: 1}); err != nil {
				b.Fatal(err)
			}
		}
	}
	return d
}

func processorTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
