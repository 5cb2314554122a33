// SPDX-License-Identifier: Apache-2.0

// Command rabbitmq moves the messages of a full queue to another queue: by a bare consumer and publisher, and
// by Gregor's connectors through a topic. Both use persistent messages, and acknowledge only what is confirmed.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
)

const prefetch = 4000 // the connector's default

var (
	dir      = flag.String("dir", "", "a temporary directory")
	gregor   = flag.String("gregor", "", "the program")
	port     = flag.String("port", "", "port of RabbitMQ on this machine")
	messages = flag.Int("n", 30_000, "messages in a round")
	size     = flag.Int("size", 256, "bytes in a message")
	rounds   = flag.Int("rounds", 3, "rounds")
)

func main() {
	flag.Parse()
	addr, err := freeport.Addr()
	ok(err)
	node := localgregor.Node{
		Program: *gregor, Addr: addr, DataDir: filepath.Join(*dir, "data"), Settings: []string{"group.initial.rebalance.delay.ms=0"},
	}
	ok(node.Start(context.Background()))
	defer node.Kill()

	throughTopic := func(from, to string) (stop func()) { return connectors(node.Addr, from, to) }
	var ratios []float64
	for round := range max(1, *rounds) {
		bare, bridged := measure(fmt.Sprint("bare", round), relay), measure(fmt.Sprint("gregor", round), throughTopic)
		fmt.Printf("bare %7.0f messages/s   through a topic %7.0f messages/s   ratio %.2f\n", bare, bridged, bridged/bare)
		ratios = append(ratios, bridged/bare)
	}
	slices.Sort(ratios)
	fmt.Printf("median ratio %.2f (target: at least 0.50); Gregor's time includes the start of its worker\n", ratios[(len(ratios)-1)/2])
}

func ok(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func channel() *amqp.Channel {
	conn, err := amqp.Dial("amqp://127.0.0.1:" + *port)
	ok(err)
	ch, err := conn.Channel()
	ok(err)
	return ch
}

// awaitLength declares a queue, and waits until it has n messages.
func awaitLength(ch *amqp.Channel, queue string, n int) {
	for start := time.Now(); time.Since(start) < 2*time.Minute; time.Sleep(20 * time.Millisecond) {
		q, err := ch.QueueDeclare(queue, true, false, false, false, nil)
		ok(err)
		if q.Messages >= n {
			return
		}
	}
	ok(context.DeadlineExceeded)
}

func measure(from string, move func(from, to string) (stop func())) float64 {
	ch, to := channel(), from+"-out"
	for _, queue := range []string{from, to} {
		awaitLength(ch, queue, 0)
		defer func() { _, _ = ch.QueueDelete(queue, false, false, false) }()
	}
	for range *messages {
		ok(ch.Publish("", from, false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: make([]byte, *size)}))
	}
	awaitLength(ch, from, *messages)
	start := time.Now()
	defer move(from, to)()
	awaitLength(ch, to, *messages)
	return float64(*messages) / time.Since(start).Seconds()
}

func relay(from, to string) (stop func()) {
	in, out := channel(), channel()
	ok(in.Qos(prefetch, 0, false))
	ok(out.Confirm(false))
	confirms := out.NotifyPublish(make(chan amqp.Confirmation, prefetch))
	deliveries, err := in.Consume(from, "", false, false, false, false, nil)
	ok(err)
	go func() {
		for d := range deliveries {
			ok(out.Publish("", to, true, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: d.Body}))
		}
	}()
	go func() {
		for c := range confirms { // both channels count from 1
			if c.Ack && c.DeliveryTag%(prefetch/10) == 0 {
				_ = in.Ack(c.DeliveryTag, true)
			}
		}
	}()
	return func() { ok(in.Close()) }
}

func connectors(broker, from, to string) (stop func()) {
	file := func(name, text string) string {
		path := filepath.Join(*dir, name+".properties")
		ok(os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	common := "\nvalue.converter=ByteArrayConverter\nrabbitmq.port=" + *port
	ok(exec.Command(*gregor, "topic", "create", from, "-b", broker).Run())
	cmd := exec.Command(*gregor, "connect",
		file("worker", "listeners=http://127.0.0.1:0\nbootstrap.servers="+broker+"\noffset.storage.file.filename="+filepath.Join(*dir, "offsets")),
		file("source", "connector.class=rabbitmq-source\nname="+from+"\nrabbitmq.queue="+from+"\nkafka.topic="+from+common),
		file("sink", "connector.class=rabbitmq-sink\nname="+to+"\ntopics="+from+"\nrabbitmq.routing.key="+to+common))
	cmd.Stderr = os.Stderr
	ok(cmd.Start())
	return func() {
		ok(cmd.Process.Signal(os.Interrupt))
		ok(cmd.Wait())
	}
}
