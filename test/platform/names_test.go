// SPDX-License-Identifier: Apache-2.0

//go:build cluster

package platform

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// accepts runs a command with a name that not every file system can hold. A refusal must give the reason, and Wine must refuse.
func (n *node) accepts(line, reason string) bool {
	n.t.Helper()
	_, err := n.try(line, "")
	if (err != nil || underWine()) && !strings.Contains(fmt.Sprint(err), reason) {
		n.t.Fatalf("%s: %v, want a refusal with %q", line, err, reason)
	}
	return err == nil
}

func TestATopicWorksOrIsRefused(t *testing.T) {
	n := startNode(t)
	topics := []string{"orders", "orders.", "con", strings.Repeat("long", 62)}
	for _, topic := range topics {
		n.produce(topic, topic+"\n")
	}

	for topic, reason := range map[string]string{"Orders": "case", "con.orders": "device", "aux.events": "device"} {
		if n.accepts("topic create "+topic, reason) {
			n.produce(topic, topic+"\n")
			topics = append(topics, topic)
		} else if _, err := n.try("produce "+topic, "lost\n"); err == nil {
			t.Errorf("a producer has created %s", topic)
		}
	}

	n.killAndStart()
	for _, topic := range topics {
		n.expect(topic, topic+"\n")
	}
}

func TestAProfileIsSavedOrRefused(t *testing.T) {
	n := startNode(t)
	n.run("login prod --no-tls")

	saved := 1
	for name, reason := range map[string]string{"Prod": "case", "nul": "device", "aux": "device"} {
		if n.accepts("login --no-tls "+name, reason) {
			saved++
		}
	}
	assert.Equal(t, "files of profiles", len(n.files("profiles/*.properties")), saved)
}

func TestASinkWritesATopicsOwnDirectoryOrFails(t *testing.T) {
	n := startNode(t)
	for i, c := range []struct{ topic, reason string }{{"orders", ""}, {"orders.", "cannot be kept apart"}, {"aux", "for a device"}} {
		n.produce(c.topic, "{}\n")
		file := fmt.Sprintf("sink%d.properties", i)
		config := fmt.Sprintf("name=sink%d\nconnector.class=directory-sink\ntopics=%s\ntopics.dir=out\nflush.size=1\n"+
			"value.converter=StringConverter\n", i, c.topic)
		assert.NoError(t, os.WriteFile(filepath.Join(n.dir, file), []byte(config), 0o600))

		sink, log := n.background("connect run " + file + " --brokers " + n.addr)
		await.Until(t, "a file or a refusal for "+c.topic, func() (bool, string) {
			isRefused := c.reason != "" && strings.Contains(log.String(), c.reason)
			return isRefused || len(n.files("out/*/partition=0/"+c.topic+"+*")) > 0, log.String()
		})
		sink.Kill()
	}
	assert.Equal(t, "files in the directory of orders", len(n.files("out/orders/partition=0/*")), 1)
}
