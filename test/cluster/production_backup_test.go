// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"fmt"
	"maps"
	"strings"
	"testing"

	"gregor/internal/testing/await"
)

// loseStore empties the store. The fault ends when the operator puts a copy of it back.
func loseStore(p *production) (end func()) {
	var lost map[string][]byte
	p.store.Edit(func(objects map[string][]byte) {
		lost = maps.Clone(objects)
		clear(objects)
	})
	return func() { p.store.Edit(func(objects map[string][]byte) { maps.Copy(objects, lost) }) }
}

// damageAll changes a byte of each data object that has a text, and returns their number.
func (s *objectStore) damageAll(text string) (n int) {
	s.Edit(func(objects map[string][]byte) {
		for key, content := range objects {
			if i := bytes.Index(content, []byte(text)); i >= 0 && strings.Contains(key, "/d/") {
				content[i] ^= 1
				n++
			}
		}
	})
	return n
}

// TestProductionBackups follows the guide through damaged objects and a lost store, on secured nodes under load.
func TestProductionBackups(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs a cluster of its own")
	}
	p := startProduction(t)
	const topic, value = "ledger", "a-record-to-restore"
	p.run("topic create -p 3 " + topic)
	for partition := range 3 {
		produce := p.command(fmt.Sprintf("produce %s -p %d", topic, partition))
		produce.Stdin = strings.NewReader(value + "\n")
		if out, err := produce.CombinedOutput(); err != nil {
			t.Fatalf("produce: %v: %s", err, out)
		}
	}
	expectRestored := func(name string) {
		p.run("backup now")
		p.run("restore --topic " + topic + " --as " + name)
		if got := string(p.run("consume " + name)); strings.Count(got, value) != 3 {
			t.Fatalf("%s has %q, want three records", name, got)
		}
	}

	p.run("backup now")
	if n := p.store.damageAll(value); n != 3 || p.command("backup verify").Run() == nil {
		t.Fatalf("%d objects were damaged, want three, and that backup verify fails", n)
	}
	await.Until(t, "the repair", func() (bool, string) {
		list := string(p.run("backup list"))
		return !strings.Contains(list, "damaged"), list
	})
	expectRestored("after-repair")

	loseStore(p)
	p.run("config set " + archiveTopic + " remote.storage.enable=false remote.log.delete.on.disable=true")
	loseStore(p) // A point may have been written during the first call.
	p.run("tier adopt --store --lost")
	expectRestored("after-loss")
	p.run("backup verify")
}
