// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/cli/command"
	"gregor/internal/cli/segments"
	"gregor/internal/diagnose"
)

// Finding is the result of one of doctor's checks. A check builds one itself only if it has passed, or is about the caller's
// machine. A fault of the cluster is a cause of package diagnose, which findingOf prints.
type Finding struct {
	Check string `json:"check"`
	State string `json:"state"` // ok, warning, problem
	Found string `json:"found"`
	Do    string `json:"do,omitempty"`
	// Kind and Nodes are those of the cause, if the finding is one.
	Kind  diagnose.Kind `json:"kind,omitempty"`
	Nodes []int32       `json:"nodes,omitempty"`
	// Unknown reports that the check could not be made. The state is then not ok.
	Unknown bool `json:"unknown,omitempty"`

	// subject is that of the cause, if the finding is one.
	subject string
	// hasCaveat reports that the check has passed, but that Found names data that is missing or was not checked.
	hasCaveat bool
}

func unknownFinding(check, reason string) Finding {
	return Finding{Check: check, State: stateWarning, Found: "unknown: " + reason, Unknown: true}
}

// clientFinding is for options from which no client can be made.
func clientFinding(err error) []Finding {
	return []Finding{{Check: "client", State: stateProblem, Found: err.Error(), Do: "check --brokers and --client-config"}}
}

const (
	stateOK      = "ok"
	stateWarning = "warning"
	stateProblem = "problem"
)

func Doctor(e *command.Env) *cobra.Command {
	c := &command.Connection{Env: e}
	var dirs []string
	var metrics string
	var showsAll bool
	cmd := c.AddFlags(&cobra.Command{
		Use: "doctor", Short: "find what keeps clients and brokers from working", Args: cobra.NoArgs,
		Long: "Check for common problems: a broker that cannot be reached, or that advertises an address\n" +
			"that clients cannot reach; a lost majority; a broker that is cut off; a disk that is full, slow\n" +
			"or hangs; a wrong clock; a low limit of open files; damaged segments; access without authentication.\n" +
			"Each finding says what to do, and a check that could not be made is a warning that says unknown.\n" +
			"Checks that pass are only counted, unless you give --all or --json. The exit status is 1 if there is a problem.",
		Example: "  gregor doctor\n  gregor doctor -b broker.example.com:9092 --data /var/lib/gregor",
		RunE: func(cmd *cobra.Command, _ []string) error {
			list := runChecks(cmd.Context(), c, dirs, metrics)
			if err := printFindings(c, list, showsAll); err != nil {
				return err
			}
			if slices.ContainsFunc(list, func(f Finding) bool { return f.State == stateProblem }) {
				return command.ExitStatus(1)
			}
			return nil
		},
	})
	cmd.Flags().BoolVarP(&showsAll, "all", "a", false, "also show the checks that have passed")
	cmd.Flags().StringArrayVarP(&dirs, "data", "d", nil, "data directory to check: its disk and every segment; may be repeated")
	cmd.Flags().StringVar(&metrics, "metrics", "", "address of a server's metrics (gregor.http.listener), to check its limit of open files "+
		"and whether its services are protected; default "+defaultMetrics+", if that is a broker of this cluster")
	return cmd
}

// printFindings only counts the checks that have passed without a caveat, unless all are wanted. Programs always get all.
func printFindings(c *command.Connection, list []Finding, showsAll bool) error {
	var rows [][]any
	passed := 0
	for _, f := range list {
		if f.State == stateOK && !f.hasCaveat && !showsAll && !c.JSON {
			passed++
			continue
		}
		rows = append(rows, []any{f.State, f.Check, f.Found})
		if f.Do != "" {
			rows = append(rows, []any{"", "", "→ " + f.Do})
		}
	}

	if len(rows) == 0 && !c.JSON {
		_, err := fmt.Fprintf(c.Env.Out, "All %s passed. Add --all to see them.\n", plural.Count(passed, "check"))
		return err
	}
	if err := c.PrintTable(list, []string{"", "check", "found"}, rows); err != nil || passed == 0 {
		return err
	}
	_, err := fmt.Fprintf(c.Env.Out, "\n%s passed. Add --all to see every check.\n", plural.Count(passed, "other check"))
	return err
}

const defaultMetrics = "127.0.0.1:9644"

func runChecks(ctx context.Context, c *command.Connection, dirs []string, metrics string) []Finding {
	var list []Finding
	if err := c.FindBrokers(); err != nil {
		return clientFinding(err)
	}
	var reached []string
	for _, addr := range strings.Split(c.Brokers, ",") {
		f := checkSeed(ctx, addr)
		if f.State == stateOK {
			reached = append(reached, addr)
		}
		list = append(list, f)
	}
	var seen clusterSeen
	if len(reached) > 0 {
		more, found := diagnoseCluster(ctx, c, reached)
		list = append(list, more...)
		seen = found
	}
	// A broker reports its unprotected listeners, and has them in its metrics too.
	ofServer := slices.DeleteFunc(checkServer(ctx, metrics, seen), func(f Finding) bool {
		return f.Kind == diagnose.ServiceExposed && f.isAmong(list)
	})
	list = append(list, ofServer...)
	list = append(list, checkContainer()...)
	for _, d := range dirs {
		d = takeover.Home(vfs.OS(), d)
		list = append(list, diskSpace(d), checkFileTimes(d, time.Now()), checkSegments(c, d))
		list = append(list, checkBoundJournal(d)...)
	}
	return list
}

func checkSeed(ctx context.Context, addr string) Finding {
	f := dialCheck(ctx, "broker "+addr, addr)
	if f.State != stateOK {
		f.Do = "check that the server is running and that its `listeners` contain this address. " + listenHint(addr)
	}
	return f
}

func listenHint(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); err == nil && (host == "localhost" || ip.IsLoopback()) {
		return "Inside a container, localhost is the container itself."
	}
	return "A server that listens on 127.0.0.1 cannot be reached from other machines."
}

func dialCheck(ctx context.Context, what, addr string) Finding {
	d := net.Dialer{Timeout: 3 * time.Second}
	began := time.Now()
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return Finding{Check: what, State: stateProblem, Found: err.Error()}
	}
	conn.Close()
	took := time.Since(began).Round(100 * time.Microsecond)
	return Finding{Check: what, State: stateOK, Found: fmt.Sprintf("accepts a connection in %s", took)}
}

func diskSpace(dir string) Finding {
	check := "disk of " + dir
	usage, err := vfs.OS().Usage(dir)
	if err != nil {
		return Finding{Check: check, State: stateProblem, Found: err.Error(), Do: "is this the server's log.dirs?"}
	}
	if usage.NoInodes {
		return Finding{
			Check: check, State: stateProblem, Kind: diagnose.DiskFull,
			Found: "it has run out of inodes, so no file can be created, however many bytes are free",
			Do:    "look for many small files on that volume with df -i, or enlarge the file system",
		}
	}
	return diskFinding(check, uint64(usage.Free), uint64(usage.Total))
}

func diskFinding(what string, free, size uint64) Finding {
	kind, severity := diagnose.Disk{Total: int64(max(size, 1)), Free: int64(free)}.State()
	f := Finding{Check: what, State: stateOK, Kind: kind}
	f.Found = fmt.Sprintf("%s of %s are free", bytesize.Text(int64(free)), bytesize.Text(int64(size)))
	switch severity {
	case diagnose.Problem:
		f.State = stateProblem
		f.Do = "free space now: lower retention.bytes or retention.ms of large topics (gregor topic list), or enlarge the disk. A full disk makes the broker reject records"
	case diagnose.Warning:
		f.State = stateWarning
		f.Do = "free space before it is full: lower the retention of large topics, or enlarge the disk"
	}
	return f
}

func checkSegments(c *command.Connection, dir string) Finding {
	bad, err := segments.VerifyDir(c.Env, dir)
	what := "segments of " + filepath.Clean(dir)
	switch {
	case err != nil:
		return Finding{Check: what, State: stateProblem, Found: err.Error(), Do: "check that this is in the server's log.dirs and that you may read it"}
	case len(bad) > 0:
		return Finding{
			Check: what, State: stateProblem,
			Found: fmt.Sprintf("%d damaged, first %s at %d: %s", len(bad), bad[0].File, bad[0].Position, bad[0].Reason),
			Do:    "the disk may be failing: copy the directory, test the disk, and list all damage with `gregor log verify " + dir + "`"}
	}
	return Finding{Check: what, State: stateOK, Found: "every batch is valid"}
}
