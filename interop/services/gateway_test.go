// SPDX-License-Identifier: Apache-2.0

//go:build interop

package services

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// gatewayProcess runs a program and its children until the test ends.
func gatewayProcess(t *testing.T, program string, args ...string) {
	var output strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr, cmd.WaitDelay = &output, &output, &syscall.SysProcAttr{Setpgid: true}, 5*time.Second
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("%s:\n%s", program, &output)
		}
	})
}

func openInChromium(t *testing.T, url string) {
	profile, err := os.MkdirTemp("", "chromium")
	fixture.Check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(profile) }) // a child of the browser may still write
	gatewayProcess(t, "chromium", "--headless", "--no-sandbox", "--disable-gpu",
		"--disable-dev-shm-usage", "--disable-background-networking", "--no-proxy-server",
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1", "--user-data-dir="+profile, url)
}

// gatewayServer starts a broker with a collector, and returns the collector's URL too.
func gatewayServer(t *testing.T, settings ...string) (*fixture.Server, string) {
	addr := fixture.FreeAddr(t)
	s := fixture.StartGregor(t, append(settings, "gregor.events.listener="+addr)...)
	fixture.Check(t, await.Listener(await.Limit, addr))
	return s, "http://" + addr
}

// gatewayAwait reads a topic until each part was in a record, and returns the values so far.
func gatewayAwait(t *testing.T, s *fixture.Server, topic string, parts ...string) (values []string) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Addr), kgo.ConsumeTopics(topic),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	for len(parts) > 0 {
		if ctx.Err() != nil {
			t.Fatalf("%s lacks %s in\n%.6000s", topic, parts, strings.Join(values, "\n"))
		}
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			values = append(values, string(r.Value))
			parts = slices.DeleteFunc(parts, func(part string) bool { return strings.Contains(string(r.Value), part) })
		})
	}
	return values
}

// The first page is offline for a while, and is left with events that were not sent yet.
var gatewayPages = map[string]string{
	"/first": `<script src="COLLECTOR/gregor.js"></script><script type="module">
		const online = fetch;
		window.fetch = () => Promise.reject(new TypeError("offline"));
		gregor("click", { name: "offline" });
		await gregor.flush();
		window.fetch = online;
		for (let n = 0; n < 45; n++) gregor("click", { n, text: "é😀\"\n" });
		history.pushState(null, "", "/routed");
		addEventListener("pagehide", () => gregor("click", { name: "leaving" }));
		location = "/second";</script>`,
	"/second": `<script src="COLLECTOR/gregor.js"></script><img src="COLLECTOR/events/click.gif?name=pixel"><script type="module">
		navigator.sendBeacon("COLLECTOR/events/click", new Blob(['{"name":"preflight"}'], { type: "application/json" }));
		await fetch("PROXY/topics/web", { method: "POST", mode: "no-cors", body: '{"records":[{"value":"e30="}]}' }).catch(() => {});
		gregor("click", { name: await fetch("PROXY/topics").then(() => "proxy is open", () => "proxy is closed") });</script>`,
}

func TestGatewayChromium(t *testing.T) {
	t.Parallel()
	site, proxy := httptest.NewUnstartedServer(nil), fixture.FreeAddr(t)
	origin := "http://" + strings.Replace(site.Listener.Addr().String(), "127.0.0.1", "localhost", 1)
	s, collector := gatewayServer(t, "gregor.events.topics=pageview:web,click:web",
		"gregor.events.origins="+origin, "gateway.enable=true", "gateway.listeners="+proxy)
	site.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "<!doctype html>",
			strings.NewReplacer("COLLECTOR", collector, "PROXY", "http://"+proxy).Replace(gatewayPages[r.URL.Path]))
	})
	site.Start()
	t.Cleanup(site.Close)
	openInChromium(t, origin+"/first")

	want := []string{
		"offline", "leaving", "pixel", "preflight", "proxy is closed", `/first","title"`, `/routed","title"`, `/second","title"`,
	}
	for n := range 45 {
		want = append(want, fmt.Sprintf(`"n":%d,"text":"é😀\"\n"`, n))
	}
	values, ids := gatewayAwait(t, s, "web", slices.Clone(want)...), map[string]bool{}
	for _, value := range values {
		var event struct {
			Collector struct{ ID string } `json:"_collector"`
		}
		if err := json.Unmarshal([]byte(value), &event); err != nil {
			t.Fatal(value, err)
		}
		ids[event.Collector.ID] = true
	}
	t.Logf("%d records", len(values))
	if len(ids) != len(want) {
		t.Errorf("%d ids for %d events:\n%s", len(ids), len(want), strings.Join(values, "\n"))
	}
}

func TestGatewayOpenTelemetry(t *testing.T) {
	t.Parallel()
	s, collector := gatewayServer(t, "gregor.events.metrics.topic=metrics",
		"gregor.events.logs.topic=logs", "gregor.events.push.token=secret")
	for _, encoding := range []string{"proto", "http"} {
		if out, err := exec.CommandContext(t.Context(), "node", "--no-warnings",
			fixture.Cache("gateway", "otlp.js"), collector, encoding).CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("%s: %v\n%s", encoding, err, out)
		}
		service := `"service.name":"` + encoding + `"`
		labels := `"otel_scope_name":"shop",` + service
		gatewayAwait(t, s, "metrics", `{"name":"orders","type":"counter","value":3,"labels":{"city":"Zürich",`+labels,
			`"latency_bucket","type":"histogram","value":2,"labels":{`+labels+`,"le":"10"},"unit":"ms"`, `"latency_sum","type":"histogram","value":28,"labels":{`+labels)
		gatewayAwait(t, s, "logs", `"severity":"WARN","message":"low stock","attributes":{"left":2},"resource":{`+service+
			`},"scope":"shop","trace_id":"0123456789abcdef0123456789abcdef","span_id":"fedcba9876543210"}`)
	}
}

// Prometheus scrapes `gregor gateway`, and writes to its collector.
func TestGatewayPrometheus(t *testing.T) {
	t.Parallel()
	s, proxy, collector := fixture.StartGregor(t), fixture.FreeAddr(t), fixture.FreeAddr(t)
	write := func(name, content string) string {
		fixture.Check(t, os.WriteFile(filepath.Join(s.Dir, name), []byte(content), 0o600))
		return filepath.Join(s.Dir, name)
	}
	gatewayProcess(t, fixture.Cache("gregor"), "gateway", "-o", "gregor.events.listener="+collector, "--config",
		write("rest.properties", "\uFEFFbootstrap.servers = PLAINTEXT://"+s.Addr+" \r\nlisteners: http://"+proxy+"\r\ngregor.events.metrics.topic=metrics\r\n"))
	gatewayProcess(t, "prometheus", "--web.listen-address="+fixture.FreeAddr(t), "--storage.tsdb.path="+filepath.Join(s.Dir, "prometheus"), "--config.file="+write("prometheus.yml", `
scrape_configs: [{job_name: gateway, scrape_interval: 1s, static_configs: [{targets: ["`+proxy+`"]}]}]
remote_write: [{url: "http://`+collector+`/api/v1/write", queue_config: {batch_send_deadline: 200ms}}]`))
	gatewayAwait(t, s, "metrics", `{"name":"up","type":"untyped","value":1,"labels":{"instance":"`+proxy+`","job":"gateway"},"time":1`, "gregor_events_records_total")
}
