// SPDX-License-Identifier: Apache-2.0

// What the packages broker and brokertest of released versions offered is there,
// with the same types: this file stops compiling when it is not. A release adds
// what it brought.
package brokertest_test

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/brokertest"
)

// Version 1.
var (
	_ func(broker.Config) (*broker.Broker, error)                     = broker.New
	_ func(testing.TB, ...brokertest.Option) *brokertest.Broker       = brokertest.Start
	_ func(testing.TB, int, ...brokertest.Option) *brokertest.Cluster = brokertest.StartCluster
	_ func(testing.TB) brokertest.Option                              = brokertest.OnDisk
	_ func(string) brokertest.Option                                  = brokertest.Override
	_ func(uint64) brokertest.Option                                  = brokertest.Seed
	_ func(io.Writer) brokertest.Option                               = brokertest.Log
	_                                                                 = broker.Config{
		File:        "",
		Environ:     []string(nil),
		Overrides:   []string(nil),
		Log:         slog.Handler(nil),
		StopTimeout: time.Duration(0),
	}

	_ interface {
		Start(context.Context) error
		Stop() error
		Run(context.Context) error
		Failed() <-chan struct{}
		Err() error
		Addr() string
		HTTPAddr() string
		Advertised() []string
		Listening() []string
		Dirs() []string
	} = (*broker.Broker)(nil)

	_ interface {
		ID() int32
		Addr() string
		Topic(name string, partitions int32, configs ...string)
		Fail(kmsg.Key, *kerr.Error, int)
		Drop(kmsg.Key, int)
		Delay(kmsg.Key, time.Duration)
		FillDisk()
		FreeDisk()
		Kill()
		CutPower()
		Stop()
		Restart()
		Pause()
		Resume()
		Failed() <-chan struct{}
		Err() error
	} = (*brokertest.Broker)(nil)

	_ interface {
		Addrs() []string
		Brokers() []*brokertest.Broker
		Broker(int32) *brokertest.Broker
		Leader(string, int32) *brokertest.Broker
		Topic(name string, partitions int32, configs ...string)
		Restart()
		Await()
	} = (*brokertest.Cluster)(nil)
)

// What other programs can call of Disk, whose type they cannot name.
var _ = func(b *brokertest.Broker) {
	var _ interface {
		Calls() int64
		Clear()
		Limit(int64)
		Seed(func(int64) int64)
		Remove(string) error
		RemoveAll(string) error
		Rename(string, string) error
		MkdirAll(string) error
		SyncDir(string) error
		SyncFS(string) error
	} = b.Disk()
}

// Release 0.10.
type helpers interface {
	Send(string, ...*kgo.Record)
	SendTo(string, int32, ...*kgo.Record)
	Records(string) []*kgo.Record
	WaitForRecords(string, int) []*kgo.Record
	WaitForGroup(string, int)
	WaitUntilConsumed(group, topic string)
	Expel(string) int
	WaitForFaults()
	ClearFaults()
	Report() string
}

var (
	_ = []func() brokertest.Option{brokertest.FastDefaults, brokertest.ApplicationOnly, brokertest.ReportOnFailure}

	_ func(int) brokertest.Option   = brokertest.Port
	_ func(int64) brokertest.Option = brokertest.DiskSize

	_ interface {
		helpers
		LoseResponse(kmsg.Key, int)
	} = (*brokertest.Broker)(nil)

	_ interface {
		helpers
		MoveLeader(string, int32, *brokertest.Broker) *brokertest.Broker
	} = (*brokertest.Cluster)(nil)
)
