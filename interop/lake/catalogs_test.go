//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// inSeaweedFS has the settings of the guide, and the table bucket lake.
func inSeaweedFS(t *testing.T) place {
	weed, dir := fixture.Cache("seaweedfs", "bin", "weed"), t.TempDir()
	cmd := exec.Command(weed, "mini", "-dir="+dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-webdav=false", "-admin.ui=false")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "AWS_ACCESS_KEY_ID=user", "AWS_SECRET_ACCESS_KEY=password", "HOME="+dir)
	ports := map[string]string{}
	for name := range strings.FieldsSeq("master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc " +
		"admin.port admin.port.grpc s3.port s3.port.grpc s3.port.iceberg") {
		_, ports[name], _ = net.SplitHostPort(fixture.FreeAddr(t))
		cmd.Args = append(cmd.Args, "-"+name+"="+ports[name])
	}
	process.StartInTest(t, cmd)
	fixture.Check(t, await.Listener(await.Limit, "127.0.0.1:"+ports["s3.port.iceberg"]))

	master := "-master=127.0.0.1:" + ports["master.port"] + "." + ports["master.port.grpc"]
	await.Until(t, "the table bucket", func() (bool, string) {
		result := fixture.Tool(t, "s3tables.bucket -create -name lake -account admin\n", weed, "shell", master)
		return strings.Contains(result.Out, "bucket/lake"), result.Out + result.Errs
	})

	catalog, store := "http://127.0.0.1:"+ports["s3.port.iceberg"], "http://127.0.0.1:"+ports["s3.port"]
	return place{
		root: "s3://lake", catalog: catalog,
		settings: settings{
			"catalog.uri": catalog, "catalog.prefix": "lake", "catalog.sigv4.service": "s3", "store.url": store, "s3.region": "us-east-1",
			"aws.access.key.id": "user", "aws.secret.access.key": "password",
		},
		properties: map[string]string{
			"prefix": "lake", "s3.endpoint": store, "s3.region": "us-east-1",
			"s3.access-key-id": "user", "s3.secret-access-key": "password",
		},
	}
}

// vending gives the sink no settings for the store, and a proxy that adds them to the catalog's answers, except to those for commits.
func (p place) vending(t *testing.T) place {
	proxy := httputil.NewSingleHostReverseProxy(assert.Must(url.Parse(p.catalog)))
	proxy.ModifyResponse = func(r *http.Response) error {
		isCommit := r.Request.Method == http.MethodPost && strings.Contains(r.Request.URL.Path, "/tables/")
		if isCommit || r.Request.Header.Get("X-Iceberg-Access-Delegation") != "vended-credentials" {
			return nil
		}

		defer r.Body.Close()
		var answer map[string]json.RawMessage
		if err := json.NewDecoder(r.Body).Decode(&answer); err != nil {
			return err
		}
		answer["storage-credentials"] = fmt.Appendf(nil, `[{"prefix":%q,"config":%s}]`, p.root, assert.Must(json.Marshal(p.properties)))
		r.Body = io.NopCloser(bytes.NewReader(assert.Must(json.Marshal(answer))))
		r.Header.Del("Content-Length")
		return nil
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)

	p.settings = settings{"catalog.uri": server.URL, "catalog.prefix": "lake", "catalog.vended.credentials": "true"}
	return p
}

// TestSeaweedFS has two partitions, so that the table also gets lists of deleted keys, and enough commits for a merge and an expiry.
func TestSeaweedFS(t *testing.T) {
	t.Parallel()
	broker, seaweed := startBroker(t), inSeaweedFS(t)
	w, admin := startWorker(t, broker, "lake"), kadm.NewClient(fixture.Connect(t, broker.Addr))
	columns := []column{{"key", "string"}, {"v", "string"}, {"added", "string"}}

	for _, c := range []struct {
		name    string
		place   place
		commits int
	}{{"signed", seaweed, 11}, {"vended", seaweed.vending(t), 1}} {
		produce, lake := newTopic(t, broker, c.name), c.place.table(c.name)
		fixture.Check(t, assert.Must(admin.UpdatePartitions(t.Context(), 2, c.name)).Error())
		sink := sinkOf(c.name, c.name, c.place).with(plainJSON, settings{"snapshot.max.age.ms": "1000"})
		w.apply(t, c.name, sink)
		produce(`a={"v":"old"}`, `b={"v":"kept"}`, `c={"v":"deleted"}`)
		w.awaitRows(t, lake, columns[:2], rowsOf("a|old", "b|kept", "c|deleted"), c.name)

		w.remove(c.name)
		w.apply(t, c.name, sink)
		for i := range c.commits {
			produce(fmt.Sprintf(`a={"v":"%d","added":"x"}`, i), "c=")
			w.awaitRows(t, lake, columns, rowsOf(fmt.Sprintf("a|%d|x", i), "b|kept|null"), c.name)
		}
	}
}

func TestLoginsOfQueryEngines(t *testing.T) {
	t.Parallel()
	const password = "a+b&c=d%41"
	broker, address := fixture.NewServer(t), fixture.FreeAddr(t)
	broker.Start("listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "offsets.topic.num.partitions=1",
		"listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "+
			fmt.Sprintf("username=ann password=%q user_ann=%[1]q;", password), "sasl.mechanism.inter.broker.protocol=PLAIN",
		"connect.enable=true", "connect.listeners=http://"+address, "gregor.connect.java.allow=false")
	client := fixture.Connect(t, broker.Addr, kgo.SASL(plain.Auth{User: "ann", Pass: password}.AsMechanism()), kgo.AllowAutoTopicCreation())
	fixture.Check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte("a"), Value: []byte(`{"v":"x"}`)}).FirstErr())

	w, p := &worker{t: t, url: "http://" + url.UserPassword("ann", password).String() + "@" + address}, inDirectory(t)
	w.apply(t, "orders", sinkOf("orders", "orders", p).with(plainJSON))
	w.awaitRows(t, p.table("orders"), []column{{"v", "string"}}, rowsOf("x"), "orders")

	python := fixture.Cache("lake-python", "bin", "python")
	got := fixture.Tool(t, "", python, "login.py", "http://"+address+"/iceberg", "ann", password, "wrong")
	assert.Equal(t, "what the engines read\n"+got.Errs, strings.Fields(got.Out), []string{"['x']", "['x']", "refused", "refused"})
}
