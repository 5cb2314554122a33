// SPDX-License-Identifier: Apache-2.0

// Package amqp10 consumes and publishes by AMQP 1.0, with the conventions of its JMS mapping.
package amqp10

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/Azure/go-amqp"

	"gregor/connect"
	"gregor/connect/amqp/internal/link"
	"gregor/connect/internal/remote"
)

// connection has one session. Links are never closed by themselves, since that would end a durable subscription.
type connection struct {
	socket  net.Conn
	conn    *amqp.Conn
	session *amqp.Session
}

func (c *connection) open(ctx context.Context, socket net.Conn, s link.Server, clientID string) (err error) {
	host, _, _ := net.SplitHostPort(s.Address)
	options := &amqp.ConnOptions{HostName: host, ContainerID: clientID, SASLType: amqp.SASLTypeAnonymous()}
	if s.User != "" {
		options.SASLType = amqp.SASLTypePlain(s.User, s.Password)
	}
	c.socket = socket
	if c.conn, err = amqp.NewConn(ctx, socket, options); err != nil {
		// Style exception: the library has no type for a failed login.
		if strings.Contains(err.Error(), "auth") {
			return connect.Permanent(fmt.Errorf("authentication as %q: %w", s.User, err))
		}
		return fmt.Errorf("AMQP 1.0 handshake: %w (OpenWire is not supported: for ActiveMQ Classic use amqp://HOST:5672 or stomp://HOST:61613)", err)
	}
	c.session, err = c.conn.NewSession(ctx, nil)
	return err
}

// address returns the name of a destination. ActiveMQ Classic recognises a topic by a prefix, others by a capability.
func (c *connection) address(d link.Destination) string {
	if c.conn.Properties()["product"] == "ActiveMQ" {
		return d.Kind() + "://" + d.Name
	}
	return d.Name
}

func (c *connection) Close() { link.Shutdown(c.socket, c.conn.Close) }

type consumer struct {
	connection
	receiver *amqp.Receiver
}

// Consume subscribes to a destination.
func Consume(ctx context.Context, s link.Server, d link.Destination) (link.Receiver, error) {
	options := &amqp.ReceiverOptions{
		Credit: int32(d.Prefetch), SourceCapabilities: []string{d.Kind()}, Name: d.Subscription,
		RequestedSenderSettleMode: amqp.SenderSettleModeUnsettled.Ptr(),
	}
	if d.Selector != "" {
		options.Filters = []amqp.LinkFilter{amqp.NewSelectorFilter(d.Selector)}
	}
	if d.Subscription != "" {
		options.SourceDurability, options.SourceExpiryPolicy = amqp.DurabilityUnsettledState, amqp.ExpiryPolicyNever
	}
	return link.Open(ctx, s, func(socket net.Conn) (_ link.Receiver, err error) {
		c := &consumer{}
		if err = c.open(ctx, socket, s, d.ClientID); err == nil {
			c.receiver, err = c.session.NewReceiver(ctx, c.address(d), options)
		}
		return c, err
	})
}

func (c *consumer) Receive() (link.Message, error) {
	m, err := c.receiver.Receive(context.Background(), nil)
	if err != nil {
		return link.Message{}, err
	}
	return decode(m), nil
}

func (c *consumer) Ack(ctx context.Context, receipts []any) error {
	for _, m := range receipts {
		if err := c.receiver.AcceptMessage(ctx, m.(*amqp.Message)); err != nil {
			return err
		}
	}
	return nil
}

type publisher struct {
	connection
	destination link.Destination
	sender      *amqp.Sender
}

// Publish opens a link to a destination.
func Publish(ctx context.Context, s link.Server, d link.Destination) (link.Sender, error) {
	return link.Open(ctx, s, func(socket net.Conn) (_ link.Sender, err error) {
		p := &publisher{destination: d}
		if err = p.open(ctx, socket, s, ""); err == nil {
			p.sender, err = p.session.NewSender(ctx, p.address(d), &amqp.SenderOptions{TargetCapabilities: []string{d.Kind()}})
		}
		return p, err
	})
}

func (p *publisher) Send(ctx context.Context, messages []link.Message) ([]error, error) {
	receipts, outcomes := make([]amqp.SendReceipt, len(messages)), make([]error, len(messages))
	for i := range messages {
		receipt, err := p.sender.SendWithReceipt(ctx, encode(&messages[i], p.destination), nil)
		if isTooLarge(err) {
			outcomes[i] = remote.BadData(err)
		} else if err != nil {
			return nil, err
		}
		receipts[i] = receipt
	}
	for i := range receipts {
		if outcomes[i] != nil {
			continue
		}
		state, err := receipts[i].Wait(ctx)
		if err != nil {
			return outcomes[:i], err
		}
		outcomes[i] = outcome(state)
	}
	return outcomes, nil
}

// isTooLarge reports whether the library has refused a message for its size, and the link is still open.
func isTooLarge(err error) bool {
	refusal, ok := errors.AsType[*amqp.Error](err)
	return ok && refusal.Condition == amqp.ErrCondMessageSizeExceeded && !errors.As(err, new(*amqp.LinkError))
}

// outcome blames the message only where the broker does: brokers also reject when they are full.
func outcome(state amqp.DeliveryState) error {
	if _, ok := state.(*amqp.StateAccepted); ok {
		return nil
	}
	rejected, ok := state.(*amqp.StateRejected)
	if !ok || rejected.Error == nil {
		return fmt.Errorf("the broker did not take the message: %v", state)
	}
	err := fmt.Errorf("the broker rejected the message: %s (%s)", rejected.Error.Description, rejected.Error.Condition)
	switch rejected.Error.Condition {
	case amqp.ErrCondDecodeError, amqp.ErrCondInvalidField, amqp.ErrCondMessageSizeExceeded:
		return remote.BadData(err)
	}
	return err
}
