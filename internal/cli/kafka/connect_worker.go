// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"slices"

	"gregor/internal/cli/kafka/java"
)

// ConnectWorker is the command line of a Kafka Connect worker.
type ConnectWorker struct {
	File           string
	Overrides      []string // name=value
	Standalone     bool
	ConnectorFiles []string
}

func runConnectStandalone(ctx context.Context, e *Env, args []string) error {
	return runConnectWorker(ctx, e, args, true)
}

func runConnectDistributed(ctx context.Context, e *Env, args []string) error {
	return runConnectWorker(ctx, e, args, false)
}

func runConnectWorker(ctx context.Context, e *Env, args []string, standalone bool) error {
	tool, output, more := "connect-distributed", "connectDistributed.out", ""
	if standalone {
		tool = "connect-standalone"
		output = "connectStandalone.out"
		more = " [connector1.properties connector2.json ...]"
	}
	daemon := len(args) > 0 && args[0] == "-daemon"
	if daemon {
		args = args[1:]
	}
	switch {
	case len(args) == 0 || slices.Contains(args, "--help"):
		e.printf("USAGE: %s [-daemon] %[1]s.properties%s\n", tool, more)
		return &java.Exit{Status: 1}
	case daemon:
		return startDaemon(e, args[0], output, append([]string{tool}, args...))
	case e.RunWorker == nil:
		return java.Failf("this program was built without Kafka Connect")
	case !standalone && len(args) > 1:
		e.warnf("A distributed worker takes connectors through its REST API; the files after %s are ignored.", args[0])
		args = args[:1]
	}
	return e.RunWorker(ctx, ConnectWorker{File: args[0], Standalone: standalone, ConnectorFiles: args[1:]})
}
