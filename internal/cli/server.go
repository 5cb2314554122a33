// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/lmittmann/tint"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"gregor/broker"
	"gregor/internal/broker/access/setup"
	"gregor/internal/config"
	"gregor/internal/service"
)

func newServer(e *Env) *cobra.Command {
	var s ServerSettings
	var with []string
	c := &cobra.Command{
		Use:   "server",
		Short: "run a broker and controller in this process",
		Long: "Run one node, broker and controller at once. With no file and no flag it listens on\n" +
			"127.0.0.1:9092 and keeps its data in ./gregor-data; an empty directory is formatted.\n\n" +
			"Settings have Kafka's names. Later ones win: defaults, --config, environment\n" +
			"(GREGOR_LOG_DIRS is log.dirs), --override. `gregor config explain` shows the result.\n\n" +
			"With --secure, a new node serves only clients that log in: it makes certificates, an\n" +
			"administrator and its settings in the directory security beside the data. Later starts\n" +
			"find them there, with or without the flag.\n\n" +
			"With --with, services run beside the broker: registry (127.0.0.1:8081), gateway (8082) and\n" +
			"connect (8083). Their settings have their name as a prefix, as in connect.listeners;\n" +
			"connect.enable=true in a file is the same as --with connect.",
		Example: "  gregor server\n" +
			"  gregor server --secure\n" +
			"  gregor server --with all\n" +
			"  gregor server --config server.properties\n" +
			"  gregor server --override log.dirs=/var/lib/gregor --override listeners=PLAINTEXT://:9092",
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			enabled, err := serviceOverrides(with)
			if err != nil {
				return err
			}
			s.Out, s.Err, s.env, s.Overrides = e.Out, e.Err, e, append(enabled, s.Overrides...)
			return e.Serve(c.Context(), s)
		},
	}
	c.Flags().StringVarP(&s.File, "config", "c", "", "server.properties to read")
	c.Flags().StringArrayVarP(&s.Overrides, "override", "o", nil, "name=value that wins over file and environment; may be repeated")
	c.Flags().BoolVar(&s.Secure, "secure", false, "begin a cluster with TLS, logins and access control")
	c.Flags().StringSliceVar(&with, "with", nil, "services to run beside the broker: connect, registry, gateway, or all")
	return c
}

// serve runs a broker until ctx ends or the broker fails.
func serve(ctx context.Context, s ServerSettings) error {
	checks := time.NewTicker(time.Hour)
	defer checks.Stop()
	return serveChecked(ctx, s, checks.C)
}

// serveChecked is serve with the times at which the certificate of a secured node is checked.
func serveChecked(ctx context.Context, s ServerSettings, checks <-chan time.Time) error {
	log := logHandler(s.Err)
	for _, name := range config.LiteralSecrets(s.Overrides) {
		slog.New(log).Warn("a secret on the command line shows in the process list; use a file, the environment or a config provider", "setting", name)
	}
	node, err := secured(&s)
	if err != nil {
		return err
	}
	b, err := broker.New(broker.Config{File: s.File, Environ: os.Environ(), Overrides: s.Overrides, Log: log})
	if err != nil && node != nil {
		return fmt.Errorf("%w\n  The settings of this node are in %s. It needs a listener SASL_SSL and a listener NODES", err, node.File)
	}
	if err != nil {
		return err
	}
	signal.Ignore(syscall.SIGPIPE) // the server must survive the end of a program that reads its log
	serving, served := context.WithCancel(ctx)
	defer served()
	go tuneMemory(serving)
	schemas := newSchemaChecker(b)
	defer schemas.Close()
	b.Services().SetSchemaChecker(schemas)
	began := time.Now()
	if err := b.Start(ctx); err != nil {
		return startAdvice(err, node)
	}
	services := service.NewSet(b.Services(), b.Services().Logger())
	addresses, err := startServices(ctx, s.env, services)
	if err != nil {
		return errors.Join(err, stopServices(services), b.Stop())
	}
	printStartup(s.Out, b, time.Since(began))
	for _, line := range addresses {
		fmt.Fprintln(s.Out, line)
	}
	if node != nil {
		printSecured(s.Out, node, b)
		go keepCertificate(serving, node, checks, slog.New(log))
	}
	select {
	case <-ctx.Done():
		fmt.Fprintln(s.Out, "stopping")
	case <-b.Failed():
	case err = <-services.Failed():
	}
	return errors.Join(err, b.Err(), stopServices(services), b.Stop())
}

// startAdvice adds advice to the most common failure: the port is in use.
func startAdvice(err error, secured *setup.Node) error {
	if !errors.Is(err, syscall.EADDRINUSE) {
		return err
	}
	const advice = "%w\n  Another server may be running. Choose another port with "
	if secured != nil {
		return fmt.Errorf(advice+"listeners in %s", err, secured.File)
	}
	return fmt.Errorf(advice+"--override listeners=PLAINTEXT://127.0.0.1:PORT", err)
}

// printStartup prints the addresses and data directories.
func printStartup(w io.Writer, b *broker.Broker, took time.Duration) {
	fmt.Fprintf(w, "Gregor %s started in %d ms\n", Version, took.Milliseconds())
	fmt.Fprintf(w, "  listens on     %s\n", strings.Join(b.Listening(), ", "))
	fmt.Fprintf(w, "  advertises     %s\n", strings.Join(b.Advertised(), ", "))
	for _, d := range b.Dirs() {
		if abs, err := filepath.Abs(d); err == nil {
			d = abs
		}
		fmt.Fprintf(w, "  data           %s\n", d)
	}
	if a := b.HTTPAddr(); a != "" {
		fmt.Fprintf(w, "  metrics        http://%s/metrics\n", a)
	}
}

// logHandler writes readable lines on a terminal, JSON elsewhere.
func logHandler(w io.Writer) slog.Handler {
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return tint.NewTextHandler(w, &tint.Options{Level: slog.LevelDebug - 4, TimeFormat: time.TimeOnly})
	}
	return slog.NewJSONHandler(w, &slog.HandlerOptions{Level: slog.LevelDebug - 4})
}
