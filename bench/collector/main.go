// SPDX-License-Identifier: Apache-2.0

// Command collector compares the gateway's collector with a bare net/http handler that writes the same
// events to the same broker, and answers when they are acknowledged.
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/internal/stats"
	"gregor/bench/proc"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

var (
	program     = flag.String("gregor", "gregor", "the program under test")
	duration    = flag.Duration("time", 3*time.Second, "length of each measurement")
	rounds      = flag.Int("rounds", 3, "measurements of each kind, in turns; the median is shown")
	connections = flag.Int("connections", 128, "senders, each with one request at a time")
)

func main() {
	flag.Parse()
	if flag.Arg(0) == "bare" {
		log.Fatal(serveBare(flag.Arg(1), flag.Arg(2)))
	}
	if err := compare(); err != nil {
		log.Fatal(err)
	}
}

// serveBare writes each line as a record, without looking at it.
func serveBare(addr, broker string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.AllowAutoTopicCreation(),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	return http.ListenAndServe(addr, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := make([]byte, r.ContentLength)
		_, err := io.ReadFull(r.Body, body)
		var records []*kgo.Record
		for line := range bytes.Lines(body) {
			records = append(records, &kgo.Record{Topic: "views", Value: line})
		}
		if err != nil || cl.ProduceSync(context.Background(), records...).FirstErr() != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}))
}

type target struct {
	name, addr string
	pid        int
}

func compare() error {
	dir, err := os.MkdirTemp("", "collector")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	inside := target{name: "gregor server", addr: unusedAddr()}
	node := localgregor.Node{Program: *program, Addr: unusedAddr(), DataDir: dir, Settings: collectorSettings(inside.addr)}
	if err := node.Start(context.Background()); err != nil {
		return err
	}
	defer node.Kill()
	inside.pid = node.Pid()

	targets := []target{{name: "bare handler", addr: unusedAddr()}, {name: "gregor gateway", addr: unusedAddr()}, inside}
	bare := exec.Command(os.Args[0], "bare", targets[0].addr, node.Addr)
	gateway := exec.Command(*program, "gateway", "-b", node.Addr, "-o", "listeners=none")
	for _, setting := range collectorSettings(targets[1].addr) {
		gateway.Args = append(gateway.Args, "-o", setting)
	}
	for i, cmd := range []*exec.Cmd{bare, gateway} {
		running, err := process.Start(cmd)
		if err != nil {
			return err
		}
		defer running.Kill()
		targets[i].pid = running.Pid()
	}

	for _, t := range slices.Backward(targets) {
		if err := t.awaitReady(); err != nil {
			return err
		}
	}
	fmt.Println("events  server          requests/s  of bare  CPU µs/request, with the broker")
	return errors.Join(measure(targets, 1), measure(targets, 20))
}

func collectorSettings(addr string) []string {
	return []string{
		"gregor.events.listener=" + addr, "gregor.events.topics=view:views", "gregor.events.origins=https://shop.example",
		"gregor.events.requests.per.second=10000000", "gregor.events.requests.burst=10000000",
	}
}

func unusedAddr() string {
	addr, err := freeport.Addr()
	if err != nil {
		log.Fatal(err)
	}
	return addr
}

func (t target) awaitReady() error {
	return await.Success(await.Limit, func() error {
		_, err := t.load(request(1), 200*time.Millisecond)
		return err
	})
}

func measure(targets []target, events int) error {
	cpu := func() (seconds float64) {
		for _, t := range targets {
			s, _ := proc.CPU(t.pid)
			seconds += s
		}
		return seconds
	}
	rates, costs := make([][]float64, len(targets)), make([][]float64, len(targets))
	for range *rounds {
		for i, t := range targets {
			began, before := time.Now(), cpu()
			n, err := t.load(request(events), *duration)
			if err != nil {
				return err
			}
			rates[i], costs[i] = append(rates[i], n/time.Since(began).Seconds()), append(costs[i], (cpu()-before)*1e6/n)
		}
	}
	for i, t := range targets {
		fmt.Printf("%6d  %-14s  %10.0f  %7.2f  %6.0f\n", events, t.name,
			stats.Median(rates[i]), stats.Median(rates[i])/stats.Median(rates[0]), stats.Median(costs[i]))
	}
	return nil
}

// request is one of gregor.js in Chromium.
func request(events int) []byte {
	var body []byte
	for i := range events {
		body = fmt.Appendf(body, `{"time":1798182000000,"session":"%032x","path":"/products/%[1]d","url":"https://shop.example/products/%[1]d",`+
			`"title":"A product","referrer":"https://shop.example/","_collector":{"id":"%032[1]x"}}`+"\n", i)
	}
	return fmt.Appendf(nil, "POST /events/view HTTP/1.1\r\nHost: localhost\r\nOrigin: https://shop.example\r\nReferer: https://shop.example/\r\n"+
		"User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36\r\n"+
		"Content-Type: text/plain;charset=UTF-8\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
}

// load returns the number of acknowledged requests.
func (t target) load(request []byte, length time.Duration) (float64, error) {
	var count atomic.Int64
	var senders sync.WaitGroup
	errs, until := make([]error, *connections), time.Now().Add(length)
	for i := range errs {
		senders.Go(func() { errs[i] = t.send(request, until, &count) })
	}
	senders.Wait()
	return float64(count.Load()), errors.Join(errs...)
}

// send does without http.Client, whose cost would hide the difference between the servers.
func (t target) send(request []byte, until time.Time, count *atomic.Int64) error {
	conn, err := net.Dial("tcp", t.addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	for lines := bufio.NewScanner(conn); time.Now().Before(until); count.Add(1) {
		if _, err := conn.Write(request); err != nil {
			return err
		}
		if !lines.Scan() || !bytes.HasPrefix(lines.Bytes(), []byte("HTTP/1.1 204")) {
			return fmt.Errorf("%s answers %q", t.name, lines.Text())
		}
		for lines.Scan() && len(lines.Bytes()) > 0 {
		}
	}
	return nil
}
