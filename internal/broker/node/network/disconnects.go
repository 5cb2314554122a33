// SPDX-License-Identifier: Apache-2.0

package network

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire"
)

// Events logs connections that were closed because of what the client sent.
func Events(log *slog.Logger, sessionExpired func(listener string)) func(wire.Event) {
	failures := &handshakeFailures{log: log}
	disconnects := &disconnectLog{log: log}
	return func(e wire.Event) {
		failures.add(e)
		disconnects.add(e)
		if e.Kind == wire.SessionOver {
			sessionExpired(e.Listener)
		}
		log.Debug("connection event", "kind", e.Kind, "listener", e.Listener, "remote", e.Remote,
			"client_id", e.ClientID, "key", e.Key, "version", e.Version, "error", e.Err)
	}
}

// disconnectLog logs why this node has closed a connection. The client sees only the end of the
// connection, so the log is the only place where an operator can learn the cause. Clients reconnect
// and repeat what they did, so each cause is logged once in logInterval for each listener. Causes contain
// nothing that a client can vary without limit.
type disconnectLog struct {
	log    *slog.Logger
	recent handshakeFailures // counts the disconnects that were not logged
}

func (d *disconnectLog) add(e wire.Event) {
	cause := disconnectCause(e)
	if cause == "" {
		return
	}
	more, due := d.recent.due(failure{e.Listener, cause}, time.Now())
	if !due {
		return
	}
	d.log.Warn("a client was disconnected", "listener", e.Listener, "remote", fmt.Sprint(e.Remote), "client_id", e.ClientID,
		"software", e.Software.Name, "software_version", e.Software.Version, "cause", cause, "error", e.Err, "more_since_last", more)
}

// disconnectCause returns "" for events that are routine, or are logged elsewhere: idle connections,
// failed handshakes and failed logins.
func disconnectCause(e wire.Event) string {
	switch e.Kind {
	case wire.BadRequest:
		return badRequestCause(e.Err)
	case wire.HandlerClose:
		isLogin := e.Key == int16(kmsg.SASLHandshake) || e.Key == int16(kmsg.SASLAuthenticate)
		if isLogin || e.Err == nil {
			return ""
		}
		return "a request was refused: " + kmsg.NameForKey(e.Key)
	case wire.NoLogin:
		return "the client did not authenticate; this listener needs a security.protocol with SASL"
	case wire.SessionOver:
		return "the client did not authenticate again before its session expired"
	case wire.SlowSender:
		return "a request arrived too slowly"
	case wire.SlowReader:
		return "the client did not read its responses"
	case wire.Overload:
		return "the memory for requests and responses is used up"
	case wire.NoMemory:
		return "the memory limit of the node is reached"
	case wire.Refused:
		return "too many connections"
	}
	return ""
}

func badRequestCause(err error) string {
	var size *wire.FrameSizeError
	if errors.As(err, &size) {
		if size.IsTLS() {
			return ""
		}
		return "a request exceeds socket.request.max.bytes, or the client does not use Kafka's protocol"
	}
	var unknown *wire.UnknownAPIError
	if !errors.As(err, &unknown) {
		return "a request is malformed"
	}
	request := kmsg.RequestForKey(unknown.Key)
	if request == nil || unknown.Version < 0 || unknown.Version > request.MaxVersion() {
		return "the request or its version is unknown"
	}
	return fmt.Sprintf("%s version %d is not served; the client may be too old", kmsg.NameForKey(unknown.Key), unknown.Version)
}
