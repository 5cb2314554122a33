// SPDX-License-Identifier: Apache-2.0

package server

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/cli/command"
	"gregor/internal/cli/container"
	"gregor/internal/cli/kafka"
	"gregor/internal/client"
	"gregor/internal/config"
)

// Container returns `gregor container`.
func Container(e *command.Env) *cobra.Command {
	dirs := imageDirs()
	c := command.Parent("container", "run and check a broker in a container, as the image apache/kafka does")
	c.PersistentFlags().StringVar(&dirs.final, "final-configs-dir", dirs.final, "directory of the server.properties that the broker reads")

	run := &cobra.Command{
		Use:   "run [NAME=value]...",
		Short: "run a broker that KAFKA_* variables and a mounted server.properties configure",
		Long: "Write a server.properties from the one in --mounted-configs-dir and from the environment,\n" +
			"where KAFKA_LOG_DIRS or KAFKA_CFG_LOG_DIRS is log.dirs; format the log directories for CLUSTER_ID;\n" +
			"and run the broker. Each argument counts as a further environment variable.",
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
	run.Flags().StringVar(&dirs.defaults, "default-configs-dir", dirs.defaults, "directory of the server.properties for a broker that nothing configures")
	run.Flags().StringVar(&dirs.mounted, "mounted-configs-dir", dirs.mounted, "directory in which the user may mount a server.properties")

	configure := &cobra.Command{
		Use: "configure", Short: "only write the server.properties that run would start with", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := dirs.configure(os.Environ())
			return withUser(err)
		},
	}
	configure.Flags().AddFlagSet(run.Flags())
	run.Flags().BoolVar(&dirs.configured, "configured", false, "keep the server.properties that configure has written")

	c.AddCommand(run, configure, containerPod(run), containerHealth(&dirs), containerMayStop(e, &dirs), containerZone())
	return c
}

func runContainer(ctx context.Context, e *command.Env, dirs containerDirs, environ []string) error {
	e.QueueOutput()
	s, err := dirs.configure(environ)
	if err != nil {
		return withUser(err)
	}
	for _, note := range s.Notes {
		fmt.Fprintln(e.Err, note)
	}

	file := dirs.finalFile()
	// What cannot run must leave no directories behind that are formatted for it.
	settings, err := config.Load(config.Options{File: file, Environ: os.Environ()})
	if err != nil {
		return err
	}
	if err := takeover.RefuseWithoutKafka(vfs.OS(), settings); err != nil {
		return err
	}
	// A takeover makes its own checks of ZooKeeper, and keeps the ids of Kafka's directories.
	isOfKafka := takeover.Concerns(vfs.OS(), takeover.Paths(settings.Broker()))
	if s.ZooKeeper != nil && !isOfKafka {
		release, err := claimZooKeeper(ctx, e, *s.ZooKeeper)
		if err != nil {
			return err
		}
		defer release()
	}
	if !isOfKafka {
		if err := formatStorage(ctx, e, file, s); err != nil {
			return withUser(err)
		}
	}

	warning := leaveWarning(e, s, settings.Broker(), filepath.Join(filepath.Dir(file), container.WarningFile))

	waiting, stop := context.WithCancel(ctx)
	told := make(chan struct{})
	go func() {
		defer close(told)
		tellRunning(waiting, e, dirs, settings.Broker().NodeID)
	}()
	err = serve(ctx, e, nodeFlags{file: file, warning: warning})
	stop()
	<-told
	return err
}

// leaveWarning returns the warning for the start banner, and leaves it where gregor doctor finds it.
func leaveWarning(e *command.Env, s container.Settings, b *config.Broker, file string) string {
	warning := s.VolumeWarning(dataDirs(b))
	if warning == "" {
		_ = os.Remove(file) // Usually there is no such file.
		return ""
	}

	if err := os.WriteFile(file, []byte(warning+"\n"), 0o644); err != nil {
		fmt.Fprintf(e.Err, "gregor doctor will not repeat the warning about the volume: %v\n", err)
	}
	return warning
}

// imageWarning is the warning for a server that was started in the image without the image's scripts.
func imageWarning(b *config.Broker) string {
	if _, err := os.Stat(container.StartScript); err != nil {
		return ""
	}
	return container.ReadVolumes(os.ReadFile).VolumeWarning(dataDirs(b))
}

func dataDirs(b *config.Broker) container.DataDirs {
	dirs := container.DataDirs{Metadata: realDir(b.MetadataLogDir)}
	for _, dir := range b.LogDirs {
		dirs.Logs = append(dirs.Logs, realDir(dir))
	}
	if b.JournalDir != "" && b.IsBroker {
		dirs.Journal = realDir(b.JournalDir)
	}
	if store := b.Tier.Store.Directory; store != "" && (b.Tier.Enabled || b.Tier.Backup) {
		dirs.Store = realDir(store)
	}
	return dirs
}

// realDir returns an absolute path without symbolic links. The broker reports a directory that cannot be found.
func realDir(dir string) string {
	dir, _ = filepath.Abs(dir)
	target, _ := filepath.EvalSymlinks(dir)
	return cmp.Or(target, dir)
}

// withUser says who has no permission: volumes often belong to somebody else.
func withUser(err error) error {
	if err == nil {
		return nil
	}

	// Style exception: kafka-storage reports its failure only as text.
	if errors.Is(err, fs.ErrPermission) || strings.Contains(err.Error(), fs.ErrPermission.Error()) {
		return fmt.Errorf("%w for user %d of group %d, who runs this container", err, os.Getuid(), os.Getgid())
	}
	return err
}

func (d containerDirs) read(environ []string, writable func(dir string) bool) (container.Settings, error) {
	hostname, err := os.Hostname()
	if err != nil {
		return container.Settings{}, err
	}

	return container.Read(container.Input{
		Environ: environ, Hostname: hostname, ReadFile: os.ReadFile, Writable: writable,
		MountedFile: filepath.Join(d.mounted, propertiesFile), DefaultsFile: filepath.Join(d.defaults, propertiesFile),
	})
}

// configure writes the server.properties that the broker reads.
func (d containerDirs) configure(environ []string) (container.Settings, error) {
	s, err := d.read(environ, isWritable)
	if err != nil || d.configured {
		return s, err
	}
	return s, d.writeFinal(s.File)
}

// isWritable is false only for a directory that is missing or forbidden: a full disk is no reason to choose another.
func isWritable(dir string) bool {
	f, err := os.CreateTemp(dir, ".probe")
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EROFS)
	}

	_ = f.Close()
	_ = os.Remove(f.Name())
	return true
}

// formatStorage gives new log directories the cluster's id.
func formatStorage(ctx context.Context, e *command.Env, file string, s container.Settings) error {
	tool, _ := kafka.Find("kafka-storage")
	var said bytes.Buffer
	k := ToolEnv(e)
	k.Out, k.Err = io.Discard, &said

	args := append([]string{"format", "--ignore-formatted", "--cluster-id=" + s.ClusterID, "--config", file}, s.FormatFlags...)
	for _, user := range s.Users {
		flag, err := scramFlag(user)
		if err != nil {
			return err
		}
		args = append(args, "--add-scram", flag)
	}

	if tool.Exec(ctx, k, args) != 0 {
		return fmt.Errorf("format the log directories with CLUSTER_ID=%s: %s", s.ClusterID, strings.TrimSpace(said.String()))
	}
	return nil
}

// scramFlag passes the password salted, because --add-scram has no way to escape a comma or a quote.
func scramFlag(user container.ScramUser) (string, error) {
	mechanism, _ := client.ScramMechanism(user.Mechanism)
	salt := client.NewSalt()
	key, err := mechanism.SaltedPassword(user.Password, salt, client.MinScramIterations)
	encode := base64.StdEncoding.EncodeToString
	return fmt.Sprintf(`%s=[name="%s",salt=%s,saltedpassword=%s]`, user.Mechanism, user.Name, encode(salt), encode(key)), err
}

// tellRunning prints two lines when the broker serves clients. Testcontainers and
// scripts that start Kafka's images wait for these words of Kafka's log.
func tellRunning(ctx context.Context, e *command.Env, dirs containerDirs, id int32) {
	for wait.Sleep(ctx, 100*time.Millisecond) == nil {
		if dirs.healthy(ctx, false) == nil {
			fmt.Fprintln(e.Out, "The broker has been unfenced. Transitioning from RECOVERY to RUNNING.")
			fmt.Fprintf(e.Out, "Kafka Server started: [KafkaServer id=%d] started (kafka.server.KafkaServer)\n", id)
			return
		}
	}
}
