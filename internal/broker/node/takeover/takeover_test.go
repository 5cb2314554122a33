// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/fields"
	"gregor/internal/testing/assert"
	k "gregor/internal/testing/kafkadir"
	"gregor/internal/testing/seeds"
)

var (
	ordersID  = meta.UUID{1}
	bothPaths = []string{"/a", "/b"}
)

// kafkaNode has two directories with one partition each, which were synced.
func kafkaNode(t testing.TB) (mem *vfs.Mem, a, b *k.Dir) {
	mem = vfs.NewMem()
	a, b = k.Format(t, mem, "/a", 1), k.Format(t, mem, "/b", 1)
	a.Metadata(1, k.Broker(1, "one:9092"), k.Topic("orders", ordersID), k.Partition(ordersID, 0, 0, 1), k.Partition(ordersID, 1, 0, 1))
	for name, d := range map[string]*k.Dir{"orders-0": a, "orders-1": b} {
		d.Log(name, ordersID)
		d.Records(name, 0, 0, 10, 0, "v")
	}
	assert.NoError(t, mem.SyncFS("/"))
	return mem, a, b
}

// newTakeover has a network in which nothing listens.
func newTakeover(fsys vfs.FS, settings ...string) *Takeover {
	s := assert.Must(config.Load(config.Options{Overrides: append([]string{"log.dirs=/a,/b", config.Takeover + "=true"}, settings...)}))
	return New(Config{
		FS: fsys, Live: config.NewLive(s), Log: slog.New(slog.DiscardHandler), Now: time.Now,
		Features: []meta.FeatureRange{{Name: meta.GregorVersion, Min: 1, Max: meta.BaseLevel}},
		NewID:    func() meta.UUID { return meta.NewUUID(func(b []byte) { _, _ = rand.Read(b) }) },
		Dial: func(context.Context, string, string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		},
	})
}

// start does what a node's start does before it opens the directories, and ends the locks.
func start(t *Takeover) error {
	defer t.Close()
	if err := t.Prepare(); err != nil {
		return err
	}
	return t.Run(context.Background())
}

func startAndJoin(t *testing.T, fsys vfs.FS) *Takeover {
	t.Helper()
	node := newTakeover(fsys)
	assert.NoError(t, start(node))
	assert.NoError(t, node.Join(assert.Must(node.Image())))
	return node
}

func agree[T any](T) error { return nil }

func wantRecords(t *testing.T, fsys vfs.FS) {
	t.Helper()
	for _, path := range bothPaths {
		logs := assert.Must(storage.StoredEnds(fsys, Home(fsys, path)))
		if len(logs) != 1 || logs[0].End != 10 || !exists(fsys, path, HomeName, logs[0].Name.String(), k.FirstSegment) {
			t.Fatalf("the home in %s has %+v, want one log with 10 records", path, logs)
		}
	}
}

func TestARefusalChangesNoFile(t *testing.T) {
	second := k.Broker(2, "two:9092")
	for _, c := range []struct {
		name, settings string
		change         func(a, b *k.Dir)
		want           string
	}{
		{"no agreement", config.Takeover + "=false", nil, config.Takeover + "=true"},
		{"another node", "node.id=2", nil, "set node.id=1"},
		{"an unmounted disk", "log.dirs=/a,/b,/c", nil, "/c has no data of Kafka"},
		{"a forgotten disk", "log.dirs=/a", nil, "only complete replica of orders-1"},
		{"a forgotten metadata log", "log.dirs=/b", nil, "metadata.log.dir"},
		{"a running Kafka", "", func(_, b *k.Dir) { assert.Must(b.FS.Lock("/b/.lock")) }, "is running on /b"},
		{"a log in both directories", "", func(_, b *k.Dir) { b.Log("orders-0", ordersID) }, "two directories"},
		{"a directory of Gregor", "", func(_, b *k.Dir) { b.Append("gregor-boot", nil) }, "/b is a directory of Gregor"},
		{"another cluster", "", func(_, b *k.Dir) { b.Append("meta.properties", []byte("cluster.id=other\n")) }, `cluster "other"`},
		{"a tiered topic", "", func(a, _ *k.Dir) { a.Metadata(1, k.TopicSetting("orders", "remote.storage.enable", "true")) }, "is tiered"},
		{"no controllers", "", func(a, _ *k.Dir) { a.Metadata(1, second) }, "set controller.quorum.voters"},
		{"a minimum of one broker", "process.roles=broker controller.quorum.voters=7@c:9093 min.insync.replicas=2", nil, "for the whole cluster"},
	} {
		mem, a, b := kafkaNode(t)
		if c.change != nil {
			c.change(a, b)
		}
		before := k.Files(mem, "/", true)
		assert.Result(t, c.name, "", start(newTakeover(mem, strings.Fields(c.settings)...)), "error: "+c.want)
		assert.Equal(t, c.name+": the files", k.Files(mem, "/", true), before)
	}
}

func TestAFileSystemWithoutHardLinksIsLeftAsItWas(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	before := k.Files(mem, "/", true)
	faulty := vfs.NewFaulty(mem)
	faulty.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "/b/*/*/" + k.FirstSegment, Err: syscall.EPERM})

	assert.Result(t, "the start", "", start(newTakeover(faulty)), "error: hard links")
	assert.Equal(t, "the files", k.Files(mem, "/", true), before)
}

func TestAFullDiskIsNotBlamedOnHardLinks(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	before := k.Files(mem, "/", true)
	faulty := vfs.NewFaulty(mem)
	faulty.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "/b/*/*/" + k.FirstSegment, Err: syscall.ENOSPC})

	assert.Result(t, "the start", "", start(newTakeover(faulty)), "error: /b is full")
	assert.Equal(t, "the files", k.Files(mem, "/", true), before)
}

func TestTheDryRunOfAnotherUserFails(t *testing.T) {
	mem, _, b := kafkaNode(t)
	b.Append("recovery-point-offset-checkpoint", []byte("0\n0\n"))
	refusals := func(fsys vfs.FS) error {
		return errors.Join(assert.Must(newTakeover(fsys).Check(t.Context())).Refusals...)
	}

	assert.NoError(t, refusals(mem))
	assert.Result(t, "the dry run", "", refusals(onlyReadable{mem}), "error: as the user who owns")
}

// onlyReadable has the files of another user.
type onlyReadable struct{ vfs.FS }

func (onlyReadable) OpenRW(string) (vfs.File, error) { return nil, syscall.EACCES }

// answering returns a network in which every node answers with these features, or never if there are none.
func answering(features ...string) func(context.Context, string, string) (net.Conn, error) {
	resp := kmsg.ApiVersionsResponse{Version: 3}
	for _, name := range features {
		resp.SupportedFeatures = append(resp.SupportedFeatures,
			kmsg.ApiVersionsResponseSupportedFeature{Name: name, MinVersion: 1, MaxVersion: 1})
	}
	body := resp.AppendTo(make([]byte, 4))
	return func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			_, _ = far.Read(make([]byte, 1024))
			if features != nil {
				_, _ = far.Write(append(fields.AppendInt32(nil, int32(len(body))), body...))
			}
			_, _ = io.Copy(io.Discard, far)
		}()
		return near, nil
	}
}

func TestNoOtherNodeOfKafkaMayRun(t *testing.T) {
	for _, c := range []struct {
		name     string
		features []string
		want     string
	}{
		{"Kafka", []string{meta.MetadataVersion}, "error: node 2 of Kafka answers at two:9092"},
		{"Gregor", []string{meta.MetadataVersion, meta.GregorVersion}, ""},
		{"Gregor that is starting", nil, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			mem, a, _ := kafkaNode(t)
			a.Metadata(1, k.Broker(2, "two:9092"))
			node := newTakeover(mem, "controller.quorum.voters=1@one:9092")
			node.cfg.Dial = answering(c.features...)
			before := k.Files(mem, "/", true)

			report := assert.Must(node.Check(t.Context()))
			assert.Equal(t, c.name+": the files after a dry run", k.Files(mem, "/", true), before)
			assert.Equal(t, c.name+": the refusals of a dry run", report.Refusals, nil)
			assert.Result(t, c.name+": running nodes", "", errors.Join(report.Running...), c.want)
			assert.Result(t, c.name, "", start(node), c.want)
		})
	}
}

func TestABrokerWithZooKeeper(t *testing.T) {
	const connect, alone, several = "zookeeper.connect=zk:2181/k ", `{"partitions":{"0":[1]}}`, `{"partitions":{"0":[1,2]}}`
	for _, c := range []struct {
		name, settings, topic string
		registeredFor         time.Duration
		want                  string
	}{
		{"alone", connect, alone, 0, ""},
		{"with a new metadata directory", connect + "metadata.log.dir=/new/metadata", alone, 0, ""},
		{"killed a moment ago", connect, alone, 18 * time.Second, ""},
		{"still registered", connect, alone, time.Hour, "error: registered in ZooKeeper: 1"},
		{"without the address", "", alone, 0, "error: keep zookeeper.connect"},
		{"with an old address", connect + "host.name=10.0.0.1", alone, 0, "error: write listeners="},
		{"with an old advertised address", connect + "listeners=PLAINTEXT://:9092 advertised.port=1", alone, 0, "error: write advertised."},
		{"with an old address without effect", connect + "listeners=PLAINTEXT://:9092 port=1", alone, 0, ""},
		{"with ACLs elsewhere", connect + "authorizer.zookeeper.url=zk:2181/acls", alone, 0, "error: would lose those ACLs"},
		{"with ACLs in the same place", connect + "authorizer.zookeeper.url=zk:2181/k", alone, 0, ""},
		{"one of several", connect, several, 0, "error: controller.quorum.voters"},
		{"with new controllers only", connect + "process.roles=broker controller.quorum.voters=9@c:1", several, 0, "error: some of Kafka's brokers"},
		{"with controllers", connect + "controller.quorum.voters=1@a:1,2@b:1", several, 0, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := k.FormatForZooKeeper(t, vfs.NewMem(), "/a", 1)
			d.Records("orders-0", 0, 0, 10, 0, "v")
			tree := expiring{until: time.Now().Add(c.registeredFor), ZooKeeper: k.ZooKeeper{
				"/k/cluster/id": `{"id":"` + k.Cluster + `"}`, "/k/brokers/ids/1": "{}", "/k/brokers/topics/orders": c.topic,
			}}
			node := newTakeover(d.FS, strings.Fields("log.dirs=/a "+c.settings)...)
			node.cfg.ZooKeeper = func([]string) (ZooKeeper, error) { return tree, nil }

			err := start(node)
			assert.Result(t, c.name, "", err, c.want)
			if err == nil {
				assert.Equal(t, c.name+": topics", assert.Must(node.Image()).TopicCount(), 1)
			}
		})
	}
}

// expiring has no registered brokers after a time.
type expiring struct {
	k.ZooKeeper
	until time.Time
}

func (e expiring) Children(path string) ([]string, *zk.Stat, error) {
	if path == "/k/brokers/ids" && !time.Now().Before(e.until) {
		return nil, &zk.Stat{}, nil
	}
	return e.ZooKeeper.Children(path)
}

// interrupted runs an action on a node, and passes to check what a kill or a power cut before each call of the file system leaves.
func interrupted(t *testing.T, mem *vfs.Mem, action func(vfs.FS) error, check func(after *vfs.Mem)) {
	random := seeds.Random(t)
	faulty := vfs.NewFaulty(mem)
	var clones []*vfs.Mem
	keepAll := func(int64) int64 { return 1 }
	faulty.Trace(func(c vfs.Call) { // The calls do not overlap.
		if c.Op&(vfs.OpRead|vfs.OpStat|vfs.OpList|vfs.OpOpen|vfs.OpClose) == 0 {
			clones = append(clones, mem.CrashClone(keepAll), mem.CrashClone(random.Int64N), mem.CrashClone(random.Int64N))
		}
	})
	assert.NoError(t, action(faulty))

	for _, after := range append(clones, mem.CrashClone(random.Int64N)) {
		check(after)
	}
}

func copyOf(mem *vfs.Mem) *vfs.Mem { return mem.CrashClone(func(int64) int64 { return 0 }) }

func wantKafkasAgain(t *testing.T, mem *vfs.Mem, before map[string]string) {
	t.Helper()
	if err := Undo(mem, bothPaths, "", agree); !errors.Is(err, errNoTakeover) {
		assert.NoError(t, err)
	}
	assert.Equal(t, "the files after going back", k.Files(mem, "/", false), before)
	for _, d := range survey(mem, bothPaths) {
		assert.Equal(t, "a folder of Gregor is left", d.hasHome || d.isStaged || d.isUndone, false)
	}
}

func TestAnInterruptedTakeoverCanBeRepeatedOrUndone(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	before := k.Files(mem, "/", false)
	interrupted(t, mem, func(fsys vfs.FS) error { return start(newTakeover(fsys)) }, func(after *vfs.Mem) {
		wantKafkasAgain(t, copyOf(after), before)

		startAndJoin(t, after)
		wantRecords(t, copyOf(after))
		assert.Equal(t, "Kafka's files", k.Files(after, "/", false), before)
	})
}

func TestAnInterruptedUndoLeavesNoHalfNode(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	before := k.Files(mem, "/", false)
	startAndJoin(t, mem)
	interrupted(t, mem, func(fsys vfs.FS) error { return Undo(fsys, bothPaths, "", agree) }, func(after *vfs.Mem) {
		if started := copyOf(after); start(newTakeover(started, config.Takeover+"=false")) == nil {
			wantRecords(t, started)
		}
		wantKafkasAgain(t, after, before)
	})
}

func TestAnInterruptedFinishLeavesKafkaWholeOrRefusesTheWayBack(t *testing.T) {
	mem, a, _ := kafkaNode(t)
	a.Append("orders-7.0123-stray/"+k.FirstSegment, nil)
	assert.NoError(t, mem.SyncFS("/"))
	before := k.Files(mem, "/", false)
	startAndJoin(t, mem)
	interrupted(t, mem, func(fsys vfs.FS) error { return Finish(fsys, bothPaths, agree) }, func(after *vfs.Mem) {
		if undone := copyOf(after); Undo(undone, bothPaths, "", agree) == nil {
			for _, path := range []string{"/a/meta.properties", "/b/meta.properties", "/b/orders-1/" + k.FirstSegment} {
				assert.Equal(t, path, k.Files(undone, "/", false)[path], before[path])
			}
		}

		assert.NoError(t, Finish(after, bothPaths, agree))
		node := newTakeover(after, config.Takeover+"=false")
		assert.NoError(t, start(node))
		wantRecords(t, after)
		assert.Equal(t, "what is held", node.Held(), nil)
		assert.Equal(t, "the stray log is kept", exists(after, "/a/orders-7.0123-stray"), true)
		assert.Result(t, "going back", "", Undo(after, bothPaths, "", agree), "error: no way back")
	})
}

func TestNoStartRepeatsATakeoverThatHasJoined(t *testing.T) {
	mem, a, _ := kafkaNode(t)
	first := newTakeover(mem)
	assert.NoError(t, start(first))
	assert.Equal(t, "the first start may found the cluster", first.Agreement().HasVoter(1), true)
	assert.Result(t, "finishing too early", "", Finish(mem, bothPaths, agree), "error: not complete")
	assert.Result(t, "joining an empty cluster", "", first.Join(meta.Empty()), "error: does not continue")
	assert.NoError(t, first.Join(assert.Must(first.Image())))

	a.Records("orders-0", 10, 10, 20, 0, "v")
	after := mem.CrashClone(seeds.Random(t).Int64N)
	second := newTakeover(after, "log.dirs=/a,/b,/replaced")
	assert.NoError(t, start(second))
	assert.Equal(t, "the second start may found the cluster", second.Agreement() != nil, false)
	assert.Equal(t, "its directories", second.cfg.Live.Broker().LogDirs,
		[]string{"/a/gregor.data", "/b/gregor.data", "/replaced/gregor.data"})
	wantRecords(t, after)

	assert.NoError(t, after.RemoveAll("/b/"+HomeName))
	assert.Result(t, "a start without one home", "", start(newTakeover(after)), "error: was not taken over with the other")
}

func TestUndoIsRefusedWhereItWouldLoseMoreThanItSays(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	startAndJoin(t, mem)
	running := newTakeover(mem)
	assert.NoError(t, running.Prepare())
	assert.Result(t, "while the node runs", "", Undo(mem, bothPaths, "", agree), "error: is running")
	running.Close()

	assert.Result(t, "one of two directories", "", Undo(mem, bothPaths[:1], "", agree), "error: name them all")
	assert.Result(t, "without consent", "", Undo(mem, bothPaths, "", func(Undoing) error { return errors.New("no") }), "error: no")
	k.Format(t, mem, "/added", 1).Append("gregor-boot", nil)
	assert.Result(t, "with a later directory", "", Undo(mem, []string{"/a", "/b", "/added"}, "", agree), "error: was added after")
	assert.NoError(t, mem.RemoveAll("/b/orders-1"))
	assert.Result(t, "without Kafka's logs", "", Undo(mem, bothPaths, "", agree), "error: the last copy")
	wantRecords(t, mem)
}

func TestHeldSpaceTellsWhatFinishingFrees(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	node := startAndJoin(t, mem)
	shared := node.Held()[1]
	size := assert.Must(mem.Stat("/b/orders-1/" + k.FirstSegment)).Size()
	assert.Equal(t, "the shared bytes", shared.Bytes-shared.Unshared, size)

	assert.NoError(t, mem.RemoveAll("/b/gregor.data/orders-1"))
	assert.Equal(t, "after a deletion", node.Held()[1], Held{Dir: "/b", Bytes: shared.Bytes, Unshared: shared.Bytes})
}

func TestThePreferredLeadersAreElectedEarlyOnlyRightAfterATakeover(t *testing.T) {
	const regular = 5 * time.Minute
	mem, _, _ := kafkaNode(t)
	first := startAndJoin(t, mem)
	assert.Equal(t, "at first", first.LeaderCheck(regular, time.Minute), earlyLeaderCheck)
	assert.Equal(t, "once the regular election is due", first.LeaderCheck(regular, regular), regular)

	second := newTakeover(mem)
	assert.NoError(t, start(second))
	assert.Equal(t, "after a restart", second.LeaderCheck(regular, time.Minute), regular)
}

// A dedicated controller of Kafka starts beside a home, so nothing reminds the user to undo its takeover.
func TestABrokerDoesNotJoinTheControllersOfAnEarlierTakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, a, _ := kafkaNode(t)
		before := k.Files(mem, "/", false)
		earlier := assert.Must(startAndJoin(t, mem).Image())
		wantKafkasAgain(t, mem, before)

		time.Sleep(time.Hour)
		a.Metadata(1, k.AllowRead(1, "ann", "orders"))
		node := newTakeover(mem)
		assert.NoError(t, start(node))
		assert.Result(t, "joining the earlier cluster", "", node.Join(earlier), "error: an earlier takeover")
		assert.NoError(t, node.Join(assert.Must(node.Image())))
	})
}

// Messages name the home. As a log directory of its own, it would be opened without regard for Kafka's files.
func TestTheSettingsMayNameAHomeOnlyAfterFinishing(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	startAndJoin(t, mem)
	startInHomes := func() error {
		return start(newTakeover(mem, "log.dirs=/a/gregor.data/,/b/gregor.data", config.Takeover+"=false"))
	}

	assert.Result(t, "before finishing", "", startInHomes(), "error: name /a in its place")
	assert.NoError(t, Finish(mem, bothPaths, agree))
	assert.NoError(t, startInHomes())
}

func TestTheDryRunTellsOfTheNewLimitOfTimestamps(t *testing.T) {
	const kafka39, kafka40 = 21, 22
	for _, c := range []struct {
		level    int16
		settings []string
		want     bool
	}{
		{kafka39, nil, true}, {kafka40, nil, false}, {kafka39, []string{timestampLimit + "=5"}, false},
	} {
		mem, a, _ := kafkaNode(t)
		a.Metadata(1, k.Record(12, 0, k.Text(meta.MetadataVersion), k.Int16(c.level), k.Tags()))
		notes := assert.Must(newTakeover(mem, c.settings...).Check(t.Context())).Notes
		assert.Equal(t, fmt.Sprint("a note with ", c.level, c.settings), strings.Contains(fmt.Sprint(notes), timestampLimit), c.want)
	}
}
