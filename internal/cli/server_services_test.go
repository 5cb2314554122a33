// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestServerWithGateway(t *testing.T) {
	t.Parallel()
	lines, stop := runServer(t, "  gateway ", "--with", "gateway", "-o", "gateway.listeners=127.0.0.1:0",
		"-o", "log.dirs="+t.TempDir(), "-o", "gregor.http.listener=none", "-o", "listeners=PLAINTEXT://127.0.0.1:0",
		"-o", "advertised.listeners=PLAINTEXT://unreachable.invalid:9092") // as in a container
	defer stop()
	url := strings.Fields(lines[len(lines)-1])[1]
	resp, err := http.Post(url+"/v3/clusters/-/topics", "application/json", strings.NewReader(`{"topic_name":"t"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusCreated {
		t.Errorf("creating a topic: %s, want 201: %s", resp.Status, body)
	}
}

// runServices starts a server that has an address for each optional service, and returns the URLs of those that run.
func runServices(t *testing.T, address string, flags ...string) map[string]string {
	t.Helper()
	for _, name := range []string{"registry", "connect", "gateway"} {
		flags = append(flags, "-o", name+".listeners=http://"+address)
	}
	lines, stop := runServer(t, "  console ", append(flags, "-o", "log.dirs="+t.TempDir(), "-o", "gregor.http.listener=127.0.0.1:0",
		"-o", "listeners=PLAINTEXT://127.0.0.1:0", "-o", "offsets.topic.num.partitions=1", "-o", "connect.offset.storage.partitions=1")...)
	t.Cleanup(stop)
	metrics := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "  metrics ") })
	urls := map[string]string{}
	for _, line := range lines[metrics+1 : len(lines)-1] { // the console is last, and shares the port of the metrics
		fields := strings.Fields(line)
		urls[fields[0]] = fields[1]
	}
	return urls
}

func TestServerWithAll(t *testing.T) {
	t.Parallel()
	urls := runServices(t, "127.0.0.1:0", "--with", "all")
	if len(urls) != 3 {
		t.Fatal(urls)
	}
	for _, c := range []struct{ service, path, want string }{
		{"registry", "/schemas/types", "AVRO"},
		{"connect", "/", "kafka_cluster_id"},
		{"gateway", "/v3/clusters", "KafkaClusterList"},
	} {
		resp, err := http.Get(urls[c.service] + c.path)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK || !strings.Contains(string(body), c.want) {
			t.Errorf("%s: %s: %s", c.service, resp.Status, body)
		}
	}
}

func TestPlainServerStartsNoService(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0") // a service that tried to listen would fail the start
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	if urls := runServices(t, taken.Addr().String()); len(urls) > 0 {
		t.Error(urls)
	}
}
