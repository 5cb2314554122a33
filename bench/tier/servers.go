// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/proc"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
)

// server is a broker, Gregor or Kafka, with one client.
type server struct {
	*trial
	node  *localgregor.Node
	admin *kadm.Client
}

func (t *trial) freeAddr() string {
	addr, err := freeport.Addr()
	t.must(err)
	return addr
}

func (t *trial) newDir() string {
	dir, err := os.MkdirTemp(t.dir, "")
	t.must(err)
	return dir
}

// launch starts another program than Gregor, and waits until it listens at the node's address.
func (t *trial) launch(node *localgregor.Node, line ...string) {
	t.must(node.LaunchCommand(line...))
	t.cleanups = append(t.cleanups, node.Kill)
	t.must(await.Listener(time.Minute, node.Addr))
}

// directoryStore returns settings that both brokers understand.
func (t *trial) directoryStore() []string {
	return []string{
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage", "rsm.config.dir=" + t.newDir(),
		"remote.log.storage.manager.class.path=" + filepath.Join(t.cache, "java-tiered", "libs", "*"),
		"remote.log.metadata.manager.listener.name=PLAINTEXT", "rlmm.config.remote.log.metadata.topic.replication.factor=1",
		"rlmm.config.remote.log.metadata.topic.min.isr=1", "rlmm.config.remote.log.metadata.topic.num.partitions=1",
	}
}

var tiering = []string{
	"remote.log.storage.system.enable=true", "remote.log.manager.task.interval.ms=500", "log.retention.check.interval.ms=500",
	"log.initial.task.delay.ms=0", "log.segment.delete.delay.ms=0",
}

func (t *trial) startGregor(program string, settings ...[]string) *server {
	all := append([]string{"gregor.durable=false"}, slices.Concat(settings...)...)
	node := &localgregor.Node{Program: program, Addr: t.freeAddr(), DataDir: t.newDir(), Settings: all}
	t.must(node.Start(t.ctx))
	t.cleanups = append(t.cleanups, node.Kill)
	return t.connect(node)
}

func (t *trial) startKafka() *server {
	node, quorum := &localgregor.Node{Addr: t.freeAddr()}, localgregor.Quorum{1: t.freeAddr()}
	file := filepath.Join(t.newDir(), "server.properties")
	settings := slices.Concat(tiering, t.directoryStore(), quorum.Settings(1, node.Addr), []string{"log.dirs=" + t.newDir()})
	t.must(os.WriteFile(file, []byte(strings.Join(settings, "\n")), 0o600))
	java := []string{"java", "-Xmx1g", "-cp", filepath.Join(t.cache, "java", "libs", "*")}
	format := append(slices.Clone(java[1:]), "kafka.tools.StorageTool", "format", "-t", "YmVuY2gtb2YtdGllcmluZw", "-c", file)
	t.must(exec.Command(java[0], format...).Run())
	t.launch(node, append(java, "kafka.Kafka", file)...)
	return t.connect(node)
}

func (t *trial) connect(node *localgregor.Node) *server {
	s := &server{trial: t, node: node}
	s.admin = kadm.NewClient(s.client())
	return s
}

// restart empties Gregor's cache of downloads.
func (s *server) restart() {
	s.must(s.node.Stop(time.Minute))
	s.must(s.node.Start(s.ctx))
	s.admin = kadm.NewClient(s.client())
	_, err := s.admin.ListTopics(s.ctx)
	s.must(err)
}

func (s *server) client(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(s.node.Addr), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RequestTimeoutOverhead(time.Minute), kgo.MetadataMinAge(100 * time.Millisecond),
	}, opts...)...)
	s.must(err)
	s.cleanups = append(s.cleanups, cl.Close)
	return cl
}

// cpu returns the seconds that the broker uses during f.
func (s *server) cpu(f func()) float64 {
	before, err := proc.CPU(s.node.Pid())
	s.must(err)
	f()
	after, err := proc.CPU(s.node.Pid())
	s.must(err)
	return after - before
}

// memory returns the MB that the broker has apart from files.
func (s *server) memory() float64 { return proc.Status(s.node.Pid(), "RssAnon") }

// slowStore is MinIO behind a proxy that delays each request by storeDelay.
type slowStore struct {
	addr string

	mu        sync.Mutex
	downloads []*http.Request // of data objects
}

const storeDelay = 30 * time.Millisecond

func (t *trial) startSlowStore() *slowStore {
	dir, addr := t.newDir(), t.freeAddr()
	t.must(os.MkdirAll(filepath.Join(dir, "data", "bucket"), 0o700))
	minio := &localgregor.Node{Addr: addr, Env: []string{
		"MINIO_ROOT_USER=user", "MINIO_ROOT_PASSWORD=password", "MINIO_BROWSER=off", "MINIO_UPDATE=off", "HOME=" + dir,
	}}
	t.launch(minio, filepath.Join(t.cache, "minio", "bin", "minio"), "server", "--quiet", "--address", addr, filepath.Join(dir, "data"))
	s, proxy := &slowStore{}, httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	proxy.ErrorLog = log.New(io.Discard, "", 0) // A broker that stops breaks its requests off.
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/d/") {
			s.mu.Lock()
			s.downloads = append(s.downloads, r.Clone(t.ctx))
			s.mu.Unlock()
		}
		time.Sleep(storeDelay)
		proxy.ServeHTTP(w, r)
	}))
	t.cleanups = append(t.cleanups, front.Close)
	s.addr = front.Listener.Addr().String()
	return s
}

func (s *slowStore) settings() []string {
	return []string{
		"gregor.tier.url=s3://bucket", "gregor.tier.store.url=http://" + s.addr, "gregor.tier.s3.region=us-east-1",
		"gregor.tier.aws.access.key.id=user", "gregor.tier.aws.secret.access.key=password",
	}
}

// takeDownloads returns the requests since the last call.
func (s *slowStore) takeDownloads() []*http.Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := s.downloads
	s.downloads = nil
	return taken
}

// repeat sends a broker's signed request again.
func (s *slowStore) repeat(r *http.Request) error {
	r.RequestURI = ""
	r.URL.Scheme, r.URL.Host = "http", s.addr
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	if resp.StatusCode != http.StatusPartialContent {
		err = errors.New(resp.Status)
	}
	return errors.Join(err, resp.Body.Close())
}
