// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"archive/zip"
	"io/fs"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/connect"
	"gregor/connect/connecttest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/mocks3"
	"gregor/internal/testing/process"
)

// TestReleasedTables opens the tables that a release has written, and continues them. For each release testdata has the
// broker's directory and the objects of the store. The tables are in a mock of S3, because they name their files by absolute
// locations. To add a release:
//
//	RELEASED=COMMIT PROGRAM=/path/to/gregor go test -run TestReleasedTables ./connect/iceberg
func TestReleasedTables(t *testing.T) {
	t.Parallel()
	if program := os.Getenv("PROGRAM"); program != "" {
		newReleasedLake(t).make(program, filepath.Join("testdata", os.Getenv("RELEASED")))
	}
	releases := assert.Must(filepath.Glob("testdata/*/store.zip"))
	if len(releases) == 0 {
		t.Fatal("testdata has no tables of a release")
	}

	for _, path := range releases {
		l := newReleasedLake(t)
		addr := l.open(filepath.Dir(path))
		assert.Equal(t, path+": appended rows", l.rows("append"), releasedAppends)
		assert.Equal(t, path+": upserted rows", l.rows("upsert"), releasedUpserts)

		harness := connecttest.New(t, addr, Plugins()...)
		harness.Start(l.config("append"))
		harness.Start(l.config("upsert"))
		l.send(addr, "append", `d={"n":4,"s":"y","added":"z"}`)
		l.send(addr, "upsert", `a={"n":6,"s":"y"}`, "c", `b={"n":7}`)
		harness.Await("the later rows of "+path, func() bool {
			return l.rows("append") == releasedAppends+" 4:y:z" && l.rows("upsert") == "6:a:y 7:b"
		})
	}
}

// The rows that make leaves in the tables.
const releasedAppends, releasedUpserts = "1 2 3:x", "3:c 4:a:x"

// releasedLake has the topics and tables append and upsert, whose names are their modes.
type releasedLake struct {
	t             *testing.T
	store         *mocks3.Store
	storeURL, dir string
}

func newReleasedLake(t *testing.T) *releasedLake {
	store := mocks3.New()
	server := httptest.NewServer(store)
	t.Cleanup(server.Close)
	return &releasedLake{t: t, store: store, storeURL: server.URL, dir: t.TempDir()}
}

func (l *releasedLake) config(mode string) connect.Config {
	return configOf("connector.class=iceberg-sink commit.interval.ms=1 warehouse=s3://lake s3.region=us-east-1" +
		" aws.access.key.id=id aws.secret.access.key=secret key.converter=StringConverter value.converter=JsonConverter" +
		" value.converter.schemas.enable=false store.url=" + l.storeURL + " name=" + mode + " topics=" + mode + " mode=" + mode)
}

func (l *releasedLake) rows(mode string) string {
	tables := assert.Must(openLake(assert.Must(Plugins()[0].Configure(l.config(mode))), connect.Access{}))
	defer tables.close()
	return rowsIn(l.t, tables.catalog, mode)
}

func (l *releasedLake) send(addr, topic string, lines ...string) {
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(addr)))
	defer cl.Close()
	(&cluster{t: l.t}).send(cl, topic, lines...)
}

// settings turn retention off, because the records become older every day.
func (l *releasedLake) settings(addr string) []string {
	return []string{
		"log.dirs=" + l.dir, "listeners=PLAINTEXT://" + addr, "gregor.http.listener=none", "log.retention.ms=-1",
		"offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0",
	}
}

// open starts a broker on the directory of a release, and returns its address.
func (l *releasedLake) open(folder string) string {
	files, objects := assert.Must(zip.OpenReader(folder+"/broker.zip")), assert.Must(zip.OpenReader(folder+"/store.zip"))
	defer files.Close()
	defer objects.Close()
	assert.NoError(l.t, os.CopyFS(l.dir, files))
	l.store.Edit(func(stored map[string][]byte) {
		for _, f := range objects.File {
			if !f.FileInfo().IsDir() {
				stored[f.Name] = assert.Must(fs.ReadFile(objects, f.Name))
			}
		}
	})

	b := assert.Must(broker.New(broker.Config{Overrides: l.settings(assert.Must(freeport.Addr()))}))
	assert.NoError(l.t, b.Start(l.t.Context()))
	l.t.Cleanup(func() { assert.NoError(l.t, b.Stop()) })
	return b.Addr()
}

// make lets a released program write both tables in several commits, with a new column, an update and a delete.
func (l *releasedLake) make(program, folder string) {
	addr, rest := assert.Must(freeport.Addr()), assert.Must(freeport.Addr())
	args := []string{"server", "--with", "connect", "-o", "connect.listeners=http://" + rest}
	for _, setting := range l.settings(addr) {
		args = append(args, "-o", setting)
	}
	server := process.StartInTest(l.t, exec.Command(program, args...))
	assert.NoError(l.t, await.Listener(await.Limit, rest))

	admin := assert.Must(kadm.NewOptClient(kgo.SeedBrokers(addr)))
	defer admin.Close()
	for _, mode := range []string{"append", "upsert"} {
		assert.Must(admin.CreateTopic(l.t.Context(), 2, 1, nil, mode))
		args := []string{"connect", "create", "--url", "http://" + rest, mode}
		for name, value := range l.config(mode) {
			args = append(args, name+"="+value)
		}
		if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
			l.t.Fatalf("creating the connector %s: %v\n%s", mode, err, out)
		}
	}

	commit := func(mode, want string, lines ...string) {
		l.send(addr, mode, lines...)
		await.Until(l.t, "the rows "+want, func() (bool, string) { return l.rows(mode) == want, l.rows(mode) })
	}
	commit("append", "1 2", `a={"n":1}`, `b={"n":2}`)
	commit("append", releasedAppends, `c={"n":3,"s":"x"}`)
	commit("upsert", "1:a 2:b 3:c", `a={"n":1}`, `b={"n":2}`, `c={"n":3}`)
	commit("upsert", releasedUpserts, `a={"n":4,"s":"x"}`, "b")
	assert.NoError(l.t, server.Stop(await.Limit))

	objects := fstest.MapFS{}
	l.store.Edit(func(stored map[string][]byte) {
		for key, content := range stored {
			objects[key] = &fstest.MapFile{Data: content, Mode: 0o644}
		}
	})
	assert.NoError(l.t, os.MkdirAll(folder, 0o755))
	writeZip(l.t, folder+"/store.zip", objects)
	writeZip(l.t, folder+"/broker.zip", os.DirFS(l.dir))
}

func writeZip(t *testing.T, path string, files fs.FS) {
	f := assert.Must(os.Create(path))
	w := zip.NewWriter(f)
	assert.NoError(t, w.AddFS(files))
	assert.NoError(t, w.Close())
	assert.NoError(t, f.Close())
}
