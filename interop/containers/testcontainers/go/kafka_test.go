// SPDX-License-Identifier: Apache-2.0

package example

import (
	"os"
	"os/exec"
	"testing"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/kafka"
)

// The guide shows the body of this function.
func TestKafka(t *testing.T) {
	container, err := kafka.Run(t.Context(), "gregor:latest")
	testcontainers.CleanupContainer(t, container)
	if err != nil {
		t.Fatal(err)
	}
	brokers, err := container.Brokers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	runTests(t, brokers)
}

func runTests(t *testing.T, brokers []string) {
	cmd := exec.Command(os.Getenv("ROUND_TRIP"), brokers...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
}
