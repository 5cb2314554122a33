// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/config"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

func TestJavaKeepsItsNames(t *testing.T) {
	for _, name := range []string{"org.apache.iceberg.connect.IcebergSinkConnector", "IcebergSinkConnector", "IcebergSink", "iceberg"} {
		_, matches := Plugins()[0].Match(name)
		assert.Equal(t, name+" selects the built-in sink", matches, false)
	}
}

func TestSettings(t *testing.T) {
	for settings, want := range map[string]string{
		"warehouse=/lake":                          "",
		"catalog.uri=http://c table.namespace=a.b": "",
		"warehouse=/lake table.name.format=orders": "",
		"":                                   "error: warehouse: it is required",
		"warehouse=http://lake":              "error: warehouse: must be s3://bucket/prefix",
		"warehouse=s3://a:CANARY@lake":       "error: warehouse: must have no credentials",
		"warehouse=s3://lake store.url=lake": "error: store.url: must be http://",
		"warehouse=s3://lake aws.access.key.id=a":             "error: must be set together",
		"warehouse=/lake table.namespace=a.b":                 "error: one level",
		"warehouse=/lake table.namespace=..":                  "error: table.namespace",
		"warehouse=/lake table.name.format=../${topic}":       "error: table.name.format",
		"warehouse=/lake table.name.format=one topics=a,b":    "error: must contain ${topic}",
		"warehouse=/lake partition.field=at":                  "error: needs partition.by",
		"warehouse=/lake catalog.token=CANARY":                "error: it needs catalog.uri",
		"catalog.uri=http://c catalog.oauth2.client.id=a":     "error: must be set together",
		"warehouse=/lake unavailable.value.placeholder=hex:0": "error: hexadecimal",

		"catalog.uri=http://c catalog.token=CANARY catalog.sigv4.service=glue": "error: one login",
	} {
		_, err := Plugins()[0].Configure(configOf("topics=t " + settings))
		assert.Result(t, settings, "", err, want)
		if err != nil && strings.Contains(err.Error(), "CANARY") {
			t.Errorf("%s: the error shows a secret: %v", settings, err)
		}
	}
}

func TestStoreHasEverySettingOfTiering(t *testing.T) {
	declared := map[string]string{"url": "", "cache.bytes": ""}
	for _, s := range storeSettings() {
		declared[s.Name] = s.Type
	}

	count := 0
	for _, p := range config.Brokers.All() {
		if name, ok := strings.CutPrefix(p.Name, config.TierStorePrefix); ok {
			typ, found := declared[name]
			assert.Equal(t, name+" is declared", found, true)
			assert.Equal(t, name+" is a password", typ == connect.SettingPassword, p.Type == config.Password)
			count++
		}
	}
	assert.Equal(t, "settings of tiering", count, len(declared))
}

func TestEachUpsertedTopicHasOneTask(t *testing.T) {
	plan := func(settings string) []connect.Config {
		return assert.Must(sink{}.Plan(t.Context(), configOf(settings), 3))
	}
	topicsOf := func(tasks []connect.Config) (topics []string) {
		for _, c := range tasks {
			topics = append(topics, c["topics"])
		}
		return topics
	}
	assert.Equal(t, "appending", topicsOf(plan("topics=a,b")), []string{"a,b", "a,b", "a,b"})
	assert.Equal(t, "few topics", topicsOf(plan("mode=upsert topics=b,a,b")), []string{"a", "b"})
	assert.Equal(t, "many topics", topicsOf(plan("mode=upsert topics=a,b,c,d")), []string{"a,d", "b", "c"})

	tasks, busy := plan("mode=upsert topics.regex=.*"), map[int]bool{}
	for n := range 30 {
		readers := 0
		for i, c := range tasks {
			if (sink{}).Reads(c, strconv.Itoa(n)) {
				readers, busy[i] = readers+1, true
			}
		}
		assert.Equal(t, "tasks of topic "+strconv.Itoa(n), readers, 1)
	}
	assert.Equal(t, "tasks with topics", len(busy), 3)
}

func TestAConnectorUsesOnlyWhatItMay(t *testing.T) {
	// The name resolves to a link-local address, and nothing is ever dialled.
	access := connect.Access{
		Confined: true,
		Lookup: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("169.254.0.9")}, nil
		},
		Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("dialled") },
	}
	const keys = " aws.access.key.id=a aws.secret.access.key=b s3.region=r"
	for settings, want := range map[string]string{
		"warehouse=" + t.TempDir(): "gregor.connect.owned.paths",
		"warehouse=s3://lake":      "server's AWS credentials",
		"warehouse=azure://lake azure.account.name=abc azure.identity=true":         "server's Azure identity",
		"catalog.uri=http://c.invalid catalog.sigv4.service=glue s3.region=r":       "server's AWS credentials",
		"warehouse=s3://lake ssl.truststore.location=" + t.TempDir() + "/ca" + keys: "gregor.connect.owned.paths",
		"warehouse=s3://lake store.url=http://s.invalid" + keys:                     "link-local",
		"catalog.uri=http://c.invalid":                                              "link-local",
	} {
		c := assert.Must(Plugins()[0].Configure(configOf("topics=t " + settings)))
		_, err := sink{}.LoadTable(connect.WithAccess(t.Context(), access), c, "t")
		assert.Result(t, settings, "", err, "error: "+want)
	}
}

func TestLoginsReachTheCatalog(t *testing.T) {
	var authorization string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/oauth/tokens":
			w.Write([]byte(`{"access_token":"for-` + r.FormValue("scope") + `","token_type":"bearer"}`))
		case "/v1/config":
			authorization = r.Header.Get("Authorization")
			w.Write([]byte(`{"defaults":{},"overrides":{}}`))
		default:
			http.Error(w, `{"error":{"message":"none","type":"NoSuchTableException","code":404}}`, http.StatusNotFound)
		}
	}))
	defer server.Close()

	for settings, want := range map[string]string{
		"catalog.token=abc": "Bearer abc",
		"catalog.oauth2.client.id=a catalog.oauth2.client.secret=b":                          "Bearer for-catalog",
		"catalog.sigv4.service=glue s3.region=r aws.access.key.id=a aws.secret.access.key=b": "/r/glue/aws4_request",
	} {
		c := assert.Must(Plugins()[0].Configure(configOf("topics=t catalog.uri=" + server.URL + " " + settings)))
		_, err := sink{}.LoadTable(t.Context(), c, "t")
		if !errors.Is(err, tablesink.ErrNoTable) || !strings.Contains(authorization, want) {
			t.Errorf("%s: Authorization is %q, and the error %v; want %q and no table", settings, authorization, err, want)
		}
	}
}

func TestStoreOfALocation(t *testing.T) {
	for location, want := range map[string]string{
		"s3a://lake/a/b": "s3://lake", "gs://lake/a": "gs://lake", "abfss://lake@abc.dfs.core.windows.net/a": "azure://lake",
		"file:/a/b": "/a/b", "file:///a/b": "/a/b", "/a/b": "/a/b",
		"file://host/a": "error: not in a directory", "hdfs://host/a": "error: not in a directory", "a/b": "error: not in a directory",
	} {
		got, err := storeURLOf(location)
		assert.Result(t, location, got, err, want)
	}
}

func TestOnlyTheTopicsOwnTableIsServed(t *testing.T) {
	r := newRig(t, 1, "table.name.format=t")
	c := assert.Must(Plugins()[0].Configure(r.config))
	load := func(topic string) (string, error) {
		served, err := sink{}.LoadTable(t.Context(), c, topic)
		return served.Location[strings.LastIndexByte(served.Location, '/')+1:], err
	}
	got, err := load("t")
	assert.Result(t, "before the first record", got, err, "error: has no table")

	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `={"n":1}`))
	got, err = load("t")
	assert.Result(t, "after a commit", got, err, "v2.metadata.json")
	got, err = load("other")
	assert.Result(t, "for another topic", got, err, "error: has no table")
}
