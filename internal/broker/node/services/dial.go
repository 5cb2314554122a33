// SPDX-License-Identifier: Apache-2.0

package services

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"gregor/internal/broker/api"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
	"gregor/internal/protocol/wire"
	"gregor/internal/protocol/wire/peer"
	"gregor/internal/security/acl"
)

const (
	serviceDialTimeout = 10 * time.Second
	maxLoginResponse   = 1 << 20
)

// Bootstrap is the advertised address of this broker's inter-broker listener.
func (s *Services) Bootstrap() string {
	for _, e := range s.cfg.Advertised() {
		if e.Name == s.cfg.Live.Broker().InterBrokerListener {
			return net.JoinHostPort(e.Host, strconv.Itoa(e.Port))
		}
	}
	return ""
}

// Dial connects to the inter-broker listener of a broker as a client. This broker is reached without the
// network, so its advertised address need not be reachable from here.
func (s *Services) Dial(ctx context.Context, addr string, who acl.Client) (net.Conn, error) {
	listener := s.cfg.Live.Broker().InterBrokerListener
	if addr == s.Bootstrap() {
		client, server, err := connectionPair()
		if err != nil {
			return nil, err
		}
		s.cfg.ServeLocal(server, identityOf(who, listener))
		return client, nil
	}
	ctx, cancel := context.WithTimeout(ctx, serviceDialTimeout)
	defer cancel()
	nc, err := s.cfg.Peers.Dialer(listener)(ctx, addr)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = nc.Close() })
	err = s.introduce(ctx, nc, addr, who)
	if !stop() && err == nil {
		err = net.ErrClosed
	}
	if err != nil {
		_ = nc.Close()
		return nil, fmt.Errorf("connect to %s as %s: %w", addr, who.Principal, err)
	}
	return nc, nil
}

// introduce logs in as this node, checks whom it has reached, and then changes to the client. When the node's session
// ends, the broker closes the connection and the client dials again.
func (s *Services) introduce(ctx context.Context, nc net.Conn, addr string, who acl.Client) error {
	ask := func(q peer.Request) (peer.Answer, error) { return exchange(nc, q) }
	if session, ok := nc.(peer.Session); ok {
		if _, err := session.Login(ctx, ask); err != nil {
			return err
		}
	}
	// A broker that proves nothing has denied this node ClusterAction, and refuses the request below too.
	if _, err := s.cfg.Peers.CheckBrokerAt(addr)(ask); err != nil {
		return err
	}

	unnamed := who.Principal == wire.Anonymous || strings.HasPrefix(who.Principal, acl.ServicePrefix)
	if unnamed && !s.cfg.Live.Broker().Security.Authorizer {
		return nil // Without access control, such a name decides nothing.
	}
	body := fields.AppendBytes(fields.AppendBytes(nil, who.Principal), who.Host)
	body = binary.AppendUvarint(body, uint64(len(who.Groups)))
	for _, g := range who.Groups {
		body = fields.AppendBytes(body, g)
	}
	_, err := ask(peer.Request{Key: extension.KeyActAs, Flexible: true, Body: body})
	return err
}

func serveActAs(_ context.Context, c *api.Call, body []byte) (wire.Reply, wire.Pending) {
	r := fields.Reader{B: body}
	who := acl.Client{Principal: r.Text(), Host: r.Text()}
	for range r.Elements(r.UvarintUpTo(1<<16), 1) {
		who.Groups = append(who.Groups, r.Text())
	}
	if !r.Whole() || !strings.Contains(who.Principal, ":") {
		return wire.Reply{None: true, Close: true, Why: "a malformed request to act as a client"}, nil
	}
	c.Conn.ActAs(identityOf(who, c.Listener()))
	return privateReply([]byte{}), nil
}

func identityOf(who acl.Client, listener string) wire.Identity {
	return wire.Identity{Principal: who.Principal, Host: "/" + who.Host, Groups: who.Groups, Listener: listener, ByService: true}
}

// exchange sends one request and reads its response. A peer.Peer cannot, because it keeps reading a
// connection that is then handed to a client.
func exchange(nc net.Conn, q peer.Request) (peer.Answer, error) {
	frame := binary.BigEndian.AppendUint16(make([]byte, 4), uint16(q.Key))
	frame = binary.BigEndian.AppendUint16(frame, uint16(q.Version))
	frame = append(frame, 0, 0, 0, 0, 0, 0) // correlation id, empty client id
	header := uint32(4)
	if q.Flexible {
		frame, header = append(frame, 0), header+1 // no tags
	}
	frame = append(frame, q.Body...)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	if _, err := nc.Write(frame); err != nil {
		return peer.Answer{}, err
	}
	if _, err := io.ReadFull(nc, frame[:4]); err != nil {
		return peer.Answer{}, err
	}
	size := binary.BigEndian.Uint32(frame)
	if size < header || size > maxLoginResponse {
		return peer.Answer{}, errors.New("the response has an invalid size")
	}
	response := make([]byte, size)
	_, err := io.ReadFull(nc, response)
	return peer.Answer{Body: response[header:]}, err
}
