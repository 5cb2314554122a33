// SPDX-License-Identifier: Apache-2.0

package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/cli/server"
	"gregor/internal/client"
	"gregor/internal/client/units"
	"gregor/internal/config"
)

// Perf returns commands that run Kafka's performance tools with fewer arguments.
func Perf(e *command.Env) *cobra.Command {
	c := &command.Connection{Env: e, PassesOn: true}
	cmd := c.AddBrokerFlags(command.Parent("perf", "measure producing, consuming and latency"))
	cmd.AddCommand(perfProduce(c), perfConsume(c), perfLatency(c))
	return cmd
}

// measure runs a performance tool after it has checked that a broker responds, because the tools
// have long timeouts.
func measure(ctx context.Context, c *command.Connection, tool string, args ...string) error {
	err := c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) error {
		_, err := a.BrokerMetadata(ctx)
		return err
	})
	if err != nil {
		return err
	}
	args = append(args, "--bootstrap-server", c.Brokers)
	file := c.File
	if len(c.Overrides) > 0 {
		file, err = saveProperties(c)
		if err != nil {
			return err
		}
		defer os.Remove(file)
	}
	if file != "" {
		args = append(args, "--command-config", file)
	}

	t, _ := kafka.Find(tool)
	if status := t.ExecWhole(ctx, server.ToolEnv(c.Env), args); status != 0 {
		return command.ExitStatus(status)
	}
	return nil
}

// saveProperties writes the client properties to a file that only this user can read. Not all tools take them as arguments.
func saveProperties(c *command.Connection) (path string, _ error) {
	p, err := c.Properties()
	if err != nil {
		return "", err
	}

	f, err := os.CreateTemp("", "gregor-perf-*.properties")
	if err != nil {
		return "", err
	}

	_, err = f.Write(config.FormatProperties(p))
	if err := cmp.Or(err, f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), nil
}

// explainSize replaces the failure of a tool if its values of size bytes are too large for the topic, because the
// brokers' refusal names no limit. It does not refuse beforehand, since compressed records may fit.
func explainSize(ctx context.Context, c *command.Connection, topic string, size int64, failure error) error {
	if !errors.Is(failure, command.ExitStatus(1)) || size > math.MaxInt32 {
		return failure
	}
	facts, err := DescribeTarget(ctx, c.Quiet(), topic)
	record := &kgo.Record{Value: make([]byte, size)}
	if err != nil || facts.limit == 0 || client.BatchSize(record) <= facts.limit {
		return failure
	}
	return facts.TooLarge(record)
}

func perfProduce(c *command.Connection) *cobra.Command {
	var records, rate int64
	var sizeText string
	cmd := &cobra.Command{
		Use: "produce TOPIC", Short: "measure the throughput of producing", Example: "  gregor perf produce bench -n 1000000 --size 1024",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteTopics,
		RunE: func(cmd *cobra.Command, args []string) error {
			size, ok := units.Size(sizeText)
			if !ok {
				return command.Usagef("--size %s: expected %s", sizeText, units.SizeForms)
			}
			if records < 1 || size < 1 || (rate < 1 && rate != -1) {
				return command.Usagef("--records, --size and --rate must be 1 or more; --rate -1 is no limit")
			}
			err := measure(cmd.Context(), c, "kafka-producer-perf-test", "--topic", args[0],
				"--num-records", fmt.Sprint(records), "--record-size", fmt.Sprint(size),
				"--throughput", fmt.Sprint(rate), "--reporting-interval", "1000")
			return explainSize(cmd.Context(), c, args[0], size, err)
		},
	}
	cmd.Flags().Int64VarP(&records, "records", "n", 1_000_000, "how many records")
	cmd.Flags().StringVar(&sizeText, "size", "1024", "bytes of each record, such as 100 or 10KiB")
	cmd.Flags().Int64Var(&rate, "rate", -1, "records per second; -1 for no limit")
	return cmd
}

func perfConsume(c *command.Connection) *cobra.Command {
	var records int64
	cmd := &cobra.Command{
		Use: "consume TOPIC", Short: "measure the throughput of consuming", Example: "  gregor perf consume bench -n 1000000",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteTopics,
		RunE: func(cmd *cobra.Command, args []string) error {
			if records < 1 {
				return command.Usagef("--records must be 1 or more")
			}
			return measure(cmd.Context(), c, "kafka-consumer-perf-test", "--topic", args[0], "--num-records", fmt.Sprint(records))
		},
	}
	cmd.Flags().Int64VarP(&records, "records", "n", 1_000_000, "how many records")
	return cmd
}

func perfLatency(c *command.Connection) *cobra.Command {
	var records int64
	cmd := &cobra.Command{
		Use: "latency TOPIC", Short: "measure the end-to-end latency", Example: "  gregor perf latency bench -n 10000",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteTopics,
		RunE: func(cmd *cobra.Command, args []string) error {
			if records < 1 {
				return command.Usagef("--records must be 1 or more")
			}
			const size = 100
			err := measure(cmd.Context(), c, "kafka-e2e-latency", "--topic", args[0], "--num-records",
				fmt.Sprint(records), "--producer-acks", "all", "--record-size", fmt.Sprint(size))
			return explainSize(cmd.Context(), c, args[0], size, err)
		},
	}
	cmd.Flags().Int64VarP(&records, "records", "n", 10_000, "how many records")
	return cmd
}
