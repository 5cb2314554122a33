// SPDX-License-Identifier: Apache-2.0

package services_test

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"gregor/broker"
	"gregor/broker/brokertest"
	"gregor/broker/registry"
	"gregor/broker/services"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// wantResponse repeats a request until its response contains want. A service starts without waiting for its topics.
func wantResponse(t *testing.T, method, url, body, want string) {
	t.Helper()
	await.Until(t, method+" "+url+" returns "+want, func() (bool, string) {
		request := assert.Must(http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body)))
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false, err.Error()
		}
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return strings.Contains(string(text), want), string(text)
	})
}

const stringSchema = `{"schema":"\"string\""}`

func TestRegistryKeepsItsAddressAndSchemasAcrossAPowerCut(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.With(registry.Service()))
	url := b.URL("registry")
	wantResponse(t, "POST", url+"/subjects/orders-value/versions", stringSchema, `"id":1`)

	b.CutPower()
	b.Restart()
	assert.Equal(t, "the address after a restart", b.URL("registry"), url)
	wantResponse(t, "GET", url+"/subjects", "", `["orders-value"]`)
	assert.Equal(t, "the address of a service that does not run", b.URL("connect"), "")
}

func TestEveryBrokerOfAClusterHasTheRegistry(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, brokertest.With(registry.Service()))
	wantResponse(t, "POST", c.Broker(1).URL("registry")+"/subjects/orders-value/versions", stringSchema, `"id":1`)
	wantResponse(t, "GET", c.Broker(3).URL("registry")+"/subjects", "", `["orders-value"]`)
}

// lockedLog collects the lines of a broker's goroutines.
type lockedLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lockedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lockedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func newBroker(t *testing.T, s broker.Services, log io.Writer, overrides ...string) *broker.Broker {
	t.Helper()
	own := []string{"log.dirs=" + t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0", "gregor.http.listener=127.0.0.1:0"}
	overrides = append(own, overrides...)
	return assert.Must(broker.New(broker.Config{Overrides: overrides, Services: s, Log: slog.NewTextHandler(log, nil)}))
}

func TestAllHasEveryServiceOfTheSettings(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "number of services", len(services.All().Names()), len(config.ServiceNames()))

	var log lockedLog
	b := newBroker(t, services.All(), &log,
		"registry.enable=true", "registry.listeners=http://127.0.0.1:0", "connect.enable=true", "connect.listeners=http://127.0.0.1:0",
		"gateway.enable=true", "gateway.listeners=http://127.0.0.1:0")
	assert.NoError(t, b.Start(t.Context()))
	wantResponse(t, "GET", b.URL("registry")+"/subjects", "", "[]")
	wantResponse(t, "GET", b.URL("connect")+"/connectors", "", "[]")
	wantResponse(t, "GET", b.URL("gateway")+"/v3/clusters", "", "KafkaCluster")
	wantResponse(t, "GET", b.URL("console"), "", "<title>")
	assert.NoError(t, b.Stop())

	if strings.Contains(log.String(), "no effect") {
		t.Errorf("the log warns of a setting, although all services are linked:\n%s", &log)
	}
}

func TestABrokerWithoutServicesWarnsAndRuns(t *testing.T) {
	t.Parallel()
	var log lockedLog
	b := newBroker(t, nil, &log, "registry.enable=true")
	assert.NoError(t, b.Start(t.Context()))
	assert.NoError(t, b.Stop())

	if !strings.Contains(log.String(), "have no effect") || !strings.Contains(log.String(), "broker/registry") {
		t.Errorf("the log has no warning that names package broker/registry:\n%s", &log)
	}
}

func TestAServiceThatCannotStartStopsTheBroker(t *testing.T) {
	t.Parallel()
	taken := assert.Must(net.Listen("tcp", "127.0.0.1:0"))
	defer taken.Close()
	dir := "log.dirs=" + t.TempDir()

	err := newBroker(t, registry.Service(), io.Discard, dir, "registry.listeners=http://"+taken.Addr().String()).Start(t.Context())
	if err == nil || !strings.Contains(err.Error(), "registry") {
		t.Fatalf("error of the start = %v, want one that names the registry", err)
	}

	// The directory is locked for as long as the first broker runs.
	next := newBroker(t, nil, io.Discard, dir)
	assert.NoError(t, next.Start(t.Context()))
	assert.NoError(t, next.Stop())
}

func TestAProgramLinksOnlyTheServicesThatItAsksFor(t *testing.T) {
	t.Parallel()
	for folder, unwanted := range map[string][]string{
		"../brokertest": {"/internal/service", "/internal/schema", "/internal/cloudstore"},
		"../registry":   {"/internal/service/connect", "/internal/service/console", "/internal/service/gateway"},
		".":             {"/connect/sql", "/connect/amqp"},
	} {
		linked := string(assert.Must(exec.CommandContext(t.Context(), "go", "list", "-deps", folder).Output()))
		for _, part := range unwanted {
			if strings.Contains(linked, part) {
				t.Errorf("%s links %s", folder, part)
			}
		}
	}
}
