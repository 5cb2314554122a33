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

	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/process"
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
	var output process.Output
	cmd.Args = append(cmd.Args, settings...)
	cmd.Stdout, cmd.Stderr = &output, &output
	input, err := cmd.StdinPipe()
	if err != nil {
		return "", nil, err
	}
	server, err := process.Start(cmd)
	if err != nil {
		return "", nil, err
	}
	stop = func() {
		_ = input.Close() // The script stops RabbitMQ at the end of its input.
		_ = server.Wait()
	}
	isOver := func() bool { return server.Ended() || ctx.Err() != nil }
	err = await.Success(await.Limit, func() error {
		if isOver() {
			return nil
		}
		return await.Listener(time.Second, address)
	})
	if err != nil || isOver() {
		stop()
		return "", nil, fmt.Errorf("RabbitMQ did not start: %s", strings.TrimSpace(output.String()))
	}
	return address, stop, nil
}
