// SPDX-License-Identifier: Apache-2.0

//go:build interop

package services

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

func TestGatewayGRPC(t *testing.T) {
	t.Parallel()
	for language, program := range map[string][]string{
		"python": {fixture.Cache("otlp", "bin", "python"), "../otlp/send.py"},
		"go":     {fixture.Cache("go", "otlp")},
	} {
		t.Run(language, func(t *testing.T) { exportThroughAPause(t, program, "http") })
		t.Run(language+" with TLS and gzip", func(t *testing.T) {
			exportThroughAPause(t, program, "https", "OTEL_EXPORTER_OTLP_COMPRESSION=gzip")
		})
	}
}

func exportThroughAPause(t *testing.T, program []string, scheme string, environment ...string) {
	s, proxy, collector := fixture.StartGregor(t), fixture.FreeAddr(t), fixture.FreeAddr(t)
	trust, keys := certstest.New(t, "authority").Files(t, t.TempDir(), "localhost")
	args := []string{"gateway", "--brokers", s.Addr, "-o", "listeners=http://" + proxy}
	for _, setting := range []string{
		"listener=" + scheme + "://" + collector, "logs.topic=logs", "metrics.topic=metrics", "push.token=secret",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + keys, "producer.delivery.timeout.ms=2000",
	} {
		args = append(args, "-o", "gregor.events."+setting)
	}
	gatewayProcess(t, fixture.Cache("gregor"), args...)
	fixture.Check(t, await.Listener(await.Limit, collector))

	if scheme == "https" {
		environment = append(environment, "OTEL_EXPORTER_OTLP_CERTIFICATE="+trust)
	}
	var output process.Output
	exporter := exec.CommandContext(t.Context(), program[0], program[1:]...)
	exporter.Stdout, exporter.Stderr = &output, &output
	exporter.Env = append(slices.Clone(environment), "OTEL_EXPORTER_OTLP_ENDPOINT="+scheme+"://"+collector, "OTEL_SERVICE_NAME=shop",
		"OTEL_EXPORTER_OTLP_HEADERS=authorization=Bearer%20secret", "OTEL_EXPORTER_OTLP_TIMEOUT=120000", "OTEL_BLRP_EXPORT_TIMEOUT=120000")
	input := assert.Must(exporter.StdinPipe())
	fixture.Check(t, exporter.Start())
	defer func() { t.Logf("the exporter's output:\n%s", &output) }()

	// A full batch of these lines is larger than the flow-control window of a request.
	send := func(phase string) (messages []string) {
		for i := range 600 {
			assert.Must(fmt.Fprintln(input, phase, i, strings.Repeat("x", 1000)))
			messages = append(messages, fmt.Sprintf(`"message":"%s %d x`, phase, i))
		}
		return messages
	}
	gatewayAwait(t, s, "logs", send("before")...)

	var paused []string
	s.WhilePaused(func() {
		before := unavailableCount(t, proxy)
		paused = send("paused")
		await.True(t, "a call that is told to retry", func() bool { return unavailableCount(t, proxy) != before })
	})
	fixture.Check(t, input.Close())
	fixture.Check(t, exporter.Wait())

	gatewayAwait(t, s, "logs", paused...)
	gatewayAwait(t, s, "metrics", `{"name":"lines","type":"counter","value":1200,"labels":{`)
	if text := output.String(); strings.Contains(text, "Failed to export") || strings.Contains(text, "rpc error") {
		t.Error("the exporter has given up a batch")
	}
}

// unavailableCount returns the line of a gateway's metrics that counts the status 503, if there is one.
func unavailableCount(t *testing.T, addr string) string {
	response, err := http.Get("http://" + addr + "/metrics")
	fixture.Check(t, err)
	defer response.Body.Close()
	for line := range strings.Lines(string(assert.Must(io.ReadAll(response.Body)))) {
		if strings.HasPrefix(line, `gregor_http_request_duration_seconds_count{code="503"`) {
			return line
		}
	}
	return ""
}
