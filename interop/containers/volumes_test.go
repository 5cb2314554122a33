// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// readOnly is Docker's --read-only, which adds no writable /tmp.
const readOnly = "--read-only --read-only-tmpfs=false "

const lossWarning = "will not survive the container"

func TestTheNextContainerHasTheRecords(t *testing.T) {
	for name, options := range map[string]string{
		"usual volume":          "-v data:/var/lib/kafka/data",
		"parent volume":         "-v data:/var/lib/kafka",
		"parent directory":      "-v " + hostDirectory(t, 1000) + ":/var/lib/kafka",
		"read-only":             readOnly + "-v data:/var/lib/kafka/data",
		"other user":            "--user 501:20 -v data:/var/lib/kafka/data",
		"other user, Bitnami":   "--user 501:20 -v data:/bitnami",
		"other user, read-only": readOnly + "--user 501:20 -v " + hostDirectory(t, 501) + ":/var/lib/kafka/data",
	} {
		t.Run(name, func(t *testing.T) {
			useImage(t)
			c := startBroker(t, options)
			c.run(t, "echo kept | gregor produce notes")
			if said := c.log() + c.run(t, "gregor doctor"); strings.Contains(said, lossWarning) {
				t.Errorf("a false warning:\n%s", said)
			}

			c.remove(t)
			assert.Equal(t, "the records", startBroker(t, options).run(t, "gregor consume notes"), "kept\n")
		})
	}
}

func TestAnUnusedVolumeIsReported(t *testing.T) {
	for name, options := range map[string]string{
		"volume of root":   "-v " + hostDirectory(t, 0) + ":/var/lib/kafka/data",
		"parent of root":   readOnly + "-v " + hostDirectory(t, 0) + ":/var/lib/kafka",
		"hidden directory": "-v data:/var/lib/kafka -e KAFKA_LOG_DIRS=/var/lib/kafka/data",
		"other directory":  "--user 501:20 -v data:/var/lib/kafka/data -e GREGOR_LOG_DIRS=/tmp/logs",
	} {
		t.Run(name, func(t *testing.T) {
			useImage(t)
			c := startBroker(t, options)
			await.Match(t, c.log, lossWarning)
			wantText(t, "doctor", c.run(t, "gregor doctor"), lossWarning)
		})
	}
}
