// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/plural"
	"gregor/internal/diagnose"
)

// checkServer checks what only the metrics of a server show. Without an address it reads those at the default one, if
// they belong to the cluster.
func checkServer(ctx context.Context, addr string, cluster clusterSeen) []Finding {
	if addr == "" && len(cluster.addresses) == 0 {
		return []Finding{shellFileLimit("")}
	}

	isDefault := addr == ""
	addr = cmp.Or(addr, defaultMetrics)
	return serverFindings(fetchMetrics(ctx, addr), addr, isDefault, cluster)
}

func serverFindings(page, addr string, isDefault bool, cluster clusterSeen) (list []Finding) {
	isBroker := metricsListBroker(page, cluster.addresses)
	isForeign := isDefault && page != "" && !isBroker
	switch {
	case cluster.reportsFiles && (isDefault || isBroker): // The verdict has the limits of all brokers.
	case isForeign:
		list = append(list, shellFileLimit("; the server at "+addr+
			" belongs to another cluster, or is not a running broker (name the right one with --metrics)"))
	default:
		list = append(list, serverFileLimit(page, addr))
	}

	if isForeign {
		return list
	}
	// The metrics also have the full share partitions of a server whose report was not read.
	if full, _ := metricValue(page, "gregor_share_partitions_full"); full > 0 && (!cluster.reportsFullShares || !isBroker) {
		list = append(list, findingOf(diagnose.FullSharesCause("the server at "+addr, int(full))))
	}
	return append(list, serviceAccess(page)...)
}

// shellFileLimit checks the limit that a server would inherit if it were started from this shell. A remark says why the server
// itself was not checked.
func shellFileLimit(remark string) Finding {
	f := fileLimit()
	f.Found += " in this shell" + remark
	f.hasCaveat = remark != ""
	return f
}

func serverFileLimit(page, addr string) Finding {
	limit, ok := metricValue(page, "process_max_fds")
	if !ok {
		return shellFileLimit("; no server has metrics at " + addr)
	}

	open, _ := metricValue(page, "process_open_fds")
	if causes := diagnose.FileLimitCauses("The server at "+addr, int64(open), int64(min(limit, math.MaxInt32))); len(causes) > 0 {
		return named(filesCheck, causes...)[0]
	}
	found := fmt.Sprintf("%.0f files may be open in the server at %s, %.0f are open", limit, addr, open)
	return Finding{Check: filesCheck, State: stateOK, Found: found}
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

// fetchMetrics returns "" if there are none. It asks addr itself, whatever proxy the environment or a redirect names.
func fetchMetrics(ctx context.Context, addr string) string {
	const timeout, maxPage = 3 * time.Second, 64 << 20
	direct := &http.Client{
		Transport: &http.Transport{DisableKeepAlives: true}, Timeout: timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", nil)
	if err != nil {
		return ""
	}
	resp, err := direct.Do(req)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()

	page, err := io.ReadAll(io.LimitReader(resp.Body, maxPage))
	if err != nil || resp.StatusCode != http.StatusOK {
		return ""
	}
	return string(page)
}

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
	f := Finding{Check: filesCheck, State: stateOK}
	f.Found = plural.Count(int64(min(limit, math.MaxInt64)), "file") + " may be open"
	if diagnose.FileSeverity(0, int64(min(limit, math.MaxInt64))) == diagnose.Warning {
		f.State = stateWarning
		f.Do = "allow at least 65536: `ulimit -n 65536`, or LimitNOFILE in the systemd unit. Each connection and each open segment needs one"
	}
	return f
}
