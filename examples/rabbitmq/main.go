// SPDX-License-Identifier: Apache-2.0

// Command rabbitmq drains a RabbitMQ queue into a topic, and publishes the topic to another queue.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"strconv"

	amqp "github.com/rabbitmq/amqp091-go"

	"gregor/connect"
	bridge "gregor/connect/amqp"
	"gregor/examples/internal/demo"
	"gregor/examples/internal/democonnect"
	"gregor/internal/testing/localrabbit"
)

const (
	inQueue, topic, outQueue = "example.orders", "example-orders", "example.shipping"
	orders                   = 1000
)

var url = flag.String("rabbitmq", "", "amqp://user:password@host:port; default: start the installed rabbitmq-server with temporary data")

func main() { demo.Main(run) }

func run(ctx context.Context, e *demo.Env) error {
	if *url == "" {
		fmt.Fprintln(e.Out, "Starting RabbitMQ")
		address, stop, err := localrabbit.Start(ctx)
		if err != nil {
			return fmt.Errorf("%w\nInstall it, or name a running one with -rabbitmq", err)
		}
		defer stop()
		*url = "amqp://" + address
	}
	conn, err := amqp.Dial(*url)
	if err != nil {
		return fmt.Errorf("connecting to RabbitMQ: %w", err)
	}
	defer conn.Close()
	channel, err := conn.Channel()
	if err != nil {
		return err
	}
	if err := publishOrders(channel); err != nil {
		return err
	}
	fmt.Fprintf(e.Out, "%d orders: queue %s → topic %s → queue %s\n", orders, inQueue, topic, outQueue)
	server, err := amqp.ParseURI(*url)
	if err := errors.Join(err, e.CreateTopics(ctx, 1, nil, topic)); err != nil {
		return err
	}
	ctx, done := context.WithCancel(ctx)
	defer done()
	return demo.Together(ctx, democonnect.Worker(e, bridge.Plugins(), connectors(server)...), func(ctx context.Context) error {
		defer done()
		return receiveOrders(ctx, e, channel)
	})
}

func publishOrders(channel *amqp.Channel) error {
	for _, queue := range []string{inQueue, outQueue} {
		if _, err := channel.QueueDeclare(queue, true, false, false, false, nil); err != nil {
			return err
		}
	}
	for i := range orders {
		order := amqp.Publishing{
			MessageId: "order-" + strconv.Itoa(i), ContentType: "application/json", Body: fmt.Appendf(nil, `{"quantity":%d}`, 1+i%7),
		}
		if err := channel.Publish("", inQueue, false, false, order); err != nil {
			return err
		}
	}
	return nil
}

func connectors(server amqp.URI) []connect.Config {
	both := []connect.Config{
		{"name": "orders-in", "connector.class": "rabbitmq-source", "rabbitmq.queue": inQueue, "kafka.topic": topic},
		{
			"name": "orders-out", "connector.class": "rabbitmq-sink", "topics": topic, "rabbitmq.routing.key": outQueue,
			"rabbitmq.forward.kafka.headers": "true", "rabbitmq.forward.kafka.metadata": "true",
		},
	}
	for _, c := range both {
		maps.Copy(c, connect.Config{
			"rabbitmq.host": server.Host, "rabbitmq.port": strconv.Itoa(server.Port), "rabbitmq.virtual.host": server.Vhost,
			"rabbitmq.username": server.Username, "rabbitmq.password": server.Password,
			"header.converter": "StringConverter", "value.converter": "ByteArrayConverter",
		})
	}
	return both
}

// receiveOrders counts by message id, since delivery is at least once.
func receiveOrders(ctx context.Context, e *demo.Env, channel *amqp.Channel) error {
	deliveries, err := channel.ConsumeWithContext(ctx, outQueue, "", true, false, false, false, nil)
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for d := range deliveries {
		if len(seen)%(orders/5) == 0 {
			fmt.Fprintf(e.Out, "  %-10s %s  from offset %v\n", d.MessageId, d.Body, d.Headers["KAFKA_OFFSET"])
		}
		seen[d.MessageId] = true
		if len(seen) == orders {
			fmt.Fprintf(e.Out, "All %d orders came back. The topic still has them, for any other reader.\n", orders)
			return nil
		}
	}
	return fmt.Errorf("the connection to RabbitMQ ended after %d orders", len(seen))
}
