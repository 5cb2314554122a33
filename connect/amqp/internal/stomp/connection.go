// SPDX-License-Identifier: Apache-2.0

// Package stomp consumes and publishes by STOMP 1.2, with the headers of ActiveMQ.
//
// It is not a library because the connectors need only a few frames, and control over them: a receipt for each of
// many messages in flight, limits on the size of frames, and reads that stop while Kafka is slow.
package stomp

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"gregor/connect"
	"gregor/connect/amqp/internal/link"
)

// We promise heartbeats less often than we send them. A dead broker is noticed when they cannot be delivered.
const (
	heartbeatHeader   = "60000,0"
	heartbeatInterval = 15 * time.Second
)

type connection struct {
	socket net.Conn
	reader *bufio.Reader
}

func (c *connection) open(socket net.Conn, s link.Server, clientID string) error {
	if strings.ContainsAny(s.User+s.Password+clientID, "\r\n\x00") {
		return connect.Permanent(errors.New("STOMP allows no line breaks in the user name, the password and the client id"))
	}
	c.socket = socket
	c.reader = bufio.NewReaderSize(socket, 64<<10)
	host, _, _ := net.SplitHostPort(s.Address)
	f := frame{command: "CONNECT"}
	f.add("accept-version", "1.2")
	f.add("host", host)
	f.add("heart-beat", heartbeatHeader)
	f.add("login", s.User)
	f.add("passcode", s.Password)
	f.add("client-id", clientID)
	if err := c.write(f); err != nil {
		return err
	}
	answer, err := c.read()
	switch {
	case err != nil && strings.Contains(answer.get("message"), "password"): // STOMP has no error codes
		return connect.Permanent(err)
	case err != nil:
		return err
	case answer.command != "CONNECTED" || answer.get("version") != "1.2":
		return errors.New("the server does not speak STOMP 1.2")
	}
	time.AfterFunc(heartbeatInterval, c.heartbeat)
	return nil
}

// heartbeat repeats until the socket is closed.
func (c *connection) heartbeat() {
	if _, err := c.socket.Write([]byte{'\n'}); err == nil {
		time.AfterFunc(heartbeatInterval, c.heartbeat)
	}
}

// write uses a single Write, so that frames of concurrent callers do not mix.
func (c *connection) write(frames ...frame) error {
	var b []byte
	for _, f := range frames {
		b = f.appendTo(b)
	}
	_, err := c.socket.Write(b)
	return err
}

func (c *connection) read() (frame, error) {
	f, err := readFrame(c.reader)
	if err == nil && f.command == "ERROR" {
		err = fmt.Errorf("the broker reports: %.300q", f.get("message"))
	}
	return f, err
}

func path(d link.Destination) string { return "/" + d.Kind() + "/" + d.Name }

// property returns the property that a header stands for, if any, and whether the header belongs to the protocol.
func property(header string) (name string, reserved bool) {
	switch header {
	case "message-id", "correlation-id", "content-type", "reply-to", "type", "priority", "timestamp", "redelivered", "destination":
		return strings.ReplaceAll(header, "-", "."), true
	case "JMSXGroupID":
		return "group.id", true
	case "ack", "subscription", "content-length", "expires", "persistent", "receipt", "transaction", "transformation",
		"amq-msg-type", "destination-type", "original-destination":
		return "", true
	}
	return "", false
}
