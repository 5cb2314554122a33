// SPDX-License-Identifier: Apache-2.0

package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/cli/container"
	"gregor/internal/cli/kafka"
	"gregor/internal/config"
)

// containerDirs are the directories in which apache/kafka looks for a
// server.properties: what it starts with when nothing is configured, what the
// user mounts, and what the broker reads in the end.
type containerDirs struct{ defaults, mounted, final string }

const propertiesFile = "server.properties"

// Container returns `gregor container`.
func Container(e *command.Env) *cobra.Command {
	var dirs containerDirs
	c := command.Parent("container", "run and check a broker in a container, as the image apache/kafka does")
	c.PersistentFlags().StringVar(&dirs.final, "final-configs-dir", "/opt/kafka/config", "directory of the server.properties that the broker reads")

	run := &cobra.Command{
		Use:   "run [NAME=value]...",
		Short: "run a broker that KAFKA_* variables and a mounted server.properties configure",
		Long: "Write a server.properties from the one in --mounted-configs-dir and from the environment,\n" +
			"where KAFKA_LOG_DIRS is log.dirs; format the log directories for the cluster CLUSTER_ID;\n" +
			"and run the broker. Arguments stand for further variables.",
		Example: "  KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller ... gregor container run",
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, a := range args {
				if !strings.Contains(a, "=") {
					return command.Usagef("%s: expected NAME=value", a)
				}
			}
			return runContainer(cmd.Context(), e, dirs, append(os.Environ(), args...))
		},
	}
	run.Flags().StringVar(&dirs.defaults, "default-configs-dir", "/etc/kafka/docker", "directory of the server.properties for a broker that nothing configures")
	run.Flags().StringVar(&dirs.mounted, "mounted-configs-dir", "/mnt/shared/config", "directory in which the user may mount a server.properties")

	c.AddCommand(run, containerPod(run), containerHealth(&dirs), containerMayStop(e, &dirs), containerZone())
	return c
}

func runContainer(ctx context.Context, e *command.Env, dirs containerDirs, environ []string) error {
	e.QueueOutput()
	s, err := container.Read(environ, os.ReadFile)
	if err != nil {
		return withUser(err)
	}
	file, err := dirs.write(s.Lines)
	if err != nil {
		return withUser(err)
	}
	if len(s.Ignored) > 0 {
		fmt.Fprintf(e.Err, "ignored, because there is no JVM: %s\n", strings.Join(s.Ignored, ", "))
	}
	// What cannot run must leave no directories behind that are formatted for it.
	if _, err := config.Load(config.Options{File: file, Environ: os.Environ()}); err != nil {
		return err
	}
	if err := formatStorage(ctx, e, file, s.ClusterID); err != nil {
		return withUser(err)
	}
	waiting, stop := context.WithCancel(ctx)
	told := make(chan struct{})
	go func() {
		defer close(told)
		tellRunning(waiting, e, dirs)
	}()
	err = serve(ctx, e, nodeFlags{file: file})
	stop()
	<-told
	return err
}

// withUser says who has no permission: volumes often belong to somebody else.
func withUser(err error) error {
	// Style exception: kafka-storage reports its failure only as text.
	if errors.Is(err, fs.ErrPermission) || strings.Contains(err.Error(), fs.ErrPermission.Error()) {
		return fmt.Errorf("%w for user %d of group %d, who runs this container", err, os.Getuid(), os.Getgid())
	}
	return err
}

// write puts together the server.properties that the broker reads.
func (d containerDirs) write(lines []string) (path string, err error) {
	read := func(dir string) []byte {
		data, readErr := os.ReadFile(filepath.Join(dir, propertiesFile))
		if readErr != nil && !errors.Is(readErr, fs.ErrNotExist) {
			err = readErr
		}
		return data
	}
	text := container.ServerProperties(read(d.mounted), read(d.defaults), lines)
	if err != nil {
		return "", err
	}
	path = filepath.Join(d.final, propertiesFile)
	return path, os.WriteFile(path, text, 0o644)
}

// formatStorage gives new log directories the cluster's id.
func formatStorage(ctx context.Context, e *command.Env, file, cluster string) error {
	tool, _ := kafka.Find("kafka-storage")
	var said bytes.Buffer
	k := ToolEnv(e)
	k.Out, k.Err = io.Discard, &said
	if tool.Exec(ctx, k, []string{"format", "--ignore-formatted", "--cluster-id=" + cluster, "--config", file}) != 0 {
		return fmt.Errorf("format the log directories with CLUSTER_ID=%s: %s", cluster, strings.TrimSpace(said.String()))
	}
	return nil
}

// tellRunning prints a line when the broker serves clients. Testcontainers and
// scripts that start apache/kafka wait for these words of Kafka's log.
func tellRunning(ctx context.Context, e *command.Env, dirs containerDirs) {
	for wait.Sleep(ctx, 100*time.Millisecond) == nil {
		if dirs.healthy(ctx, false) == nil {
			fmt.Fprintln(e.Out, "The broker has been unfenced. Transitioning from RECOVERY to RUNNING.")
			return
		}
	}
}
