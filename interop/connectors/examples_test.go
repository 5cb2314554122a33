// SPDX-License-Identifier: Apache-2.0

//go:build interop

package connectors

import (
	"fmt"
	"net"
	"regexp"
	"testing"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

func TestExampleMetrics(t *testing.T) {
	t.Parallel()
	address := fixture.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	expect := fixture.StartExample(t, "metrics", "-port", port, "-every", "1s")
	expect(`"machine_memory_available_kib" +gauge +[1-9]`)
	await.Until(t, "the port of StatsD", func() (bool, string) {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			fmt.Fprintln(conn, "orders:3|c")
			err = conn.Close()
		}
		return err == nil, fmt.Sprint(err)
	})
	expect(`"orders" +count +3.00`)
}

// testLogsExample is a part of TestHDFSSink. read returns all that HDFS has below a path.
func testLogsExample(t *testing.T, nameNode string, read func(dir string) string) {
	_, port, _ := net.SplitHostPort(fixture.FreeAddr(t))
	expect := fixture.StartExample(t, "logs", "-port", port, "-every", "50ms", "-hdfs", "hdfs://"+nameNode+"/example")
	for host, line := range map[string]string{"web-1": "POST /orders/55 ", "web-2": "POST /orders/55 ", "db-1": `order \d+ saved`} {
		expect("wrote .*/host=" + host + "/")
		await.Until(t, host+" in HDFS", func() (bool, string) {
			text := read("/example/topics/logs/host=" + host)
			return regexp.MustCompile(line).MatchString(text), text
		})
	}
}
