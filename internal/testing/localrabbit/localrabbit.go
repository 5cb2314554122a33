// SPDX-License-Identifier: Apache-2.0

// Package localrabbit starts the machine's RabbitMQ on loopback with temporary data, for examples and tests.
package localrabbit

import (
	"context"
	_ "embed" // for the script
	"fmt"
	"net"
	"os/exec"
	"strings"
	"time"

	"gregor/internal/testing/freeport"
)

//go:embed serve
var script string

// Start returns when RabbitMQ listens; its user is guest. settings are lines of rabbitmq.conf.
func Start(ctx context.Context, settings ...string) (address string, stop func(), err error) {
	cmd := exec.Command("bash", "-c", script, "serve")
	for range 3 { // the last one is for AMQP
		if address, err = freeport.Addr(); err != nil {
			return "", nil, err
		}
		_, port, _ := net.SplitHostPort(address)
		cmd.Args = append(cmd.Args, port)
	}
	var output strings.Builder
	cmd.Args, cmd.Stdout, cmd.Stderr = append(cmd.Args, settings...), &output, &output
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", nil, err
	}
	running, ended := context.WithCancel(context.Background())
	go func() { _ = cmd.Wait(); ended() }()
	stop = func() { _ = input.Close(); <-running.Done() }
	for start := time.Now(); running.Err() == nil && ctx.Err() == nil && time.Since(start) < 3*time.Minute; time.Sleep(100 * time.Millisecond) {
		if conn, err := net.Dial("tcp", address); err == nil {
			_ = conn.Close()
			return address, stop, nil
		}
	}
	stop()
	return "", nil, fmt.Errorf("RabbitMQ did not start: %s", strings.TrimSpace(output.String()))
}
