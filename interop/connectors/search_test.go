// SPDX-License-Identifier: Apache-2.0

//go:build interop

package connectors

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// TestOpenSearch runs the tests of the search sink, which otherwise have a mock, against the real server.
func TestOpenSearch(t *testing.T) {
	if os.Getenv("INTEROP_OPENSEARCH") == "" {
		t.Skip("needs INTEROP_OPENSEARCH=1, which the long form sets")
	}
	address := startOpenSearch(t)
	t.Run("the guide's recipe for PostgreSQL", func(t *testing.T) { searchTableByTheGuide(t, address) })

	// One package runs at a time, or they would fill the server's queue for each other.
	tests := exec.Command("go", "test", "-vet=off", "-count=1", "-p=1", "gregor/connect/http/...")
	tests.Env = append(os.Environ(), "GREGOR_TEST_OPENSEARCH="+address)
	tests.Stdout, tests.Stderr = t.Output(), t.Output()
	fixture.Check(t, tests.Run())
}

// startOpenSearch returns the URL of a server with the small limits that connect/http/internal/searchtest expects.
func startOpenSearch(t *testing.T) string {
	dir, command := bridgeServerDir(bridge{T: t})
	home := fixture.Cache("opensearch", "libexec", "opensearch")
	fixture.Check(t, command("cp", "-r", filepath.Join(home, "config"), "config").Run())
	// The server would write its logs of garbage collection to where it is installed.
	fixture.Check(t, command("sed", "-i", "/-Xlog/d", "config/jvm.options").Run())
	address := fixture.FreeAddr(t)
	host, port, _ := net.SplitHostPort(address)
	server := command(filepath.Join(home, "bin", "opensearch"), "-Ediscovery.type=single-node", "-Enetwork.host="+host,
		"-Ehttp.port="+port, "-Etransport.port=0", "-Epath.data="+dir+"/data", "-Epath.logs="+dir+"/logs",
		"-Ecluster.routing.allocation.disk.threshold_enabled=false",
		"-Ehttp.max_content_length=1mb", "-Ethread_pool.write.size=1", "-Ethread_pool.write.queue_size=2")
	server.Env = append(server.Env, "OPENSEARCH_JAVA_HOME="+fixture.Cache("opensearch", "lib", "jvm"), "OPENSEARCH_TMPDIR="+dir,
		"OPENSEARCH_PATH_CONF="+dir+"/config", "OPENSEARCH_JAVA_OPTS=-Xms512m -Xmx512m -XX:TieredStopAtLevel=1")
	process.StartInTest(t, server)
	client := http.Client{Timeout: time.Minute}
	fixture.Check(t, await.Success(3*time.Minute, func() error {
		resp, err := client.Get("http://" + address + "/_cluster/health?wait_for_status=green")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("the health of OpenSearch has status %d", resp.StatusCode)
		}
		return nil
	}))
	return "http://" + address
}
