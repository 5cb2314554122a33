// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
)

// checkFileLimit checks the limit of open files of the server that serves metrics at addr. If there is
// none, it checks the limit of this shell, which a server started from it would inherit. If brokers is
// not empty, the server must belong to their cluster, because addr is a default.
func checkFileLimit(ctx context.Context, addr string, brokers []string) Finding {
	f := fileLimit()
	f.Found += " in this shell"
	page, err := httpGet(ctx, addr, "/metrics")
	limit, ok := metricValue(page, "process_max_fds")
	if err != nil || !ok {
		f.Found += "; no server has metrics at " + addr
		return f
	}
	if len(brokers) > 0 && !metricsListBroker(page, brokers) {
		f.Found += "; the server at " + addr + " belongs to another cluster, or is no broker in service (name the right one with --metrics)"
		return f
	}
	f = fileLimitFinding(uint64(limit))
	if open, ok := metricValue(page, "process_open_fds"); ok {
		f.Found += fmt.Sprintf(" in the server at %s, %.0f are open", addr, open)
		if diagnose.FileSeverity(int64(open), int64(min(limit, math.MaxInt32))) == diagnose.Problem {
			f.State = stateProblem
			f.Do = "at the limit the server accepts no connections: raise LimitNOFILE (at least 65536) and restart it"
		}
	}
	return f
}

// metricsListBroker tells whether a page of metrics is from a cluster with one of the brokers.
func metricsListBroker(page string, brokers []string) bool {
	for _, b := range brokers {
		if strings.Contains(page, fmt.Sprintf("kafka_broker_info{address=%q,", b)) {
			return true
		}
	}
	return false
}

// httpGet sends a GET request by HTTP 1.0 straight to addr, whatever proxy the environment names.
func httpGet(ctx context.Context, addr, path string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline)
	}
	if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.0\r\nHost: %s\r\n\r\n", path, addr); err != nil {
		return "", err
	}
	b, err := io.ReadAll(io.LimitReader(conn, 64<<20))
	if err != nil || !bytes.HasPrefix(b, []byte("HTTP/1.")) {
		return "", errors.Join(err, errNoPage)
	}
	return string(b), nil
}

var errNoPage = errors.New("no page of metrics")

// metricValue returns the value of a metric without labels.
func metricValue(page, name string) (float64, bool) {
	for line := range strings.Lines(page) {
		if rest, ok := strings.CutPrefix(line, name+" "); ok {
			v, err := strconv.ParseFloat(strings.TrimSpace(rest), 64)
			return v, err == nil
		}
	}
	return 0, false
}

func fileLimitFinding(limit uint64) Finding {
	f := Finding{Check: "file limit", State: stateOK}
	f.Found = command.Counted(int64(min(limit, math.MaxInt64)), "file", "files") + " may be open"
	if diagnose.FileSeverity(0, int64(min(limit, math.MaxInt64))) == diagnose.Warning {
		f.State = stateWarning
		f.Do = "allow at least 65536: `ulimit -n 65536`, or LimitNOFILE in the systemd unit. Each connection and each open segment needs one"
	}
	return f
}
