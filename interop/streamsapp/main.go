//go:build interop

// SPDX-License-Identifier: Apache-2.0

// Command streamsapp has the Kafka Streams applications of ../java, written with package streams.
// It takes the name of the Java class and the same key=value arguments.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"runtime/pprof"
	"strconv"
	"strings"

	"gregor/streams"
)

// program is an application while it is built.
type program struct {
	args     map[string]string
	topology *streams.Topology
	config   streams.Config
}

func (p *program) number(key string) int64 {
	n, err := strconv.ParseInt(p.args[key], 10, 64)
	if err != nil {
		log.Fatalf("%s: %v", key, err)
	}
	return n
}

var programs = map[string]func(*program){"WordCount": wordCount, "Takeover": takeover, "Backlog": backlog, "StreamsBench": benchmark}

func main() {
	if len(os.Args) < 2 || programs[os.Args[1]] == nil {
		log.Fatal("usage: streamsapp WordCount|Takeover|Backlog|StreamsBench key=value...")
	}
	args := map[string]string{}
	for _, arg := range os.Args[2:] {
		key, value, _ := strings.Cut(arg, "=")
		args[key] = value
	}
	p := &program{args: args, topology: streams.New(args["id"]), config: streams.Config{
		Brokers: strings.Split(args["bootstrap"], ","), Dir: args["dir"], Classic: args["protocol"] == "classic",
	}}
	programs[os.Args[1]](p)
	if name := args["profile"]; name != "" {
		file, err := os.Create(name)
		if err != nil || pprof.StartCPUProfile(file) != nil {
			log.Fatalf("cannot write a profile to %s: %v", name, err)
		}
	}
	if err := p.run(); err != nil {
		log.Fatal(err)
	}
	pprof.StopCPUProfile()
	fmt.Println(`{"done":true}`)
}

// run runs the application until standard input ends.
func (p *program) run() error {
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	app, err := streams.Start(ctx, p.topology, p.config)
	if err != nil {
		return err
	}
	if app.Ready(ctx) == nil {
		fmt.Println(`{"ready":true}`)
	}
	return app.Wait()
}
