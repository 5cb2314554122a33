// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gregor/internal/testing/process"
)

// profile runs further rounds, which are not in the results, because profiling costs CPU time.
func (t *trial) profile(ctx context.Context) error {
	base := filepath.Join(t.session.out, strings.ReplaceAll(t.label(), ":", "-")+"-"+t.side.name)
	defer t.flush()
	if t.session.pprof {
		t.session.settle()
		if err := t.recordPprof(ctx, base); err != nil {
			return fmt.Errorf("pprof: %w", err)
		}
	}
	if t.session.perf {
		t.session.settle()
		if err := t.recordPerf(ctx, base); err != nil {
			return fmt.Errorf("perf: %w", err)
		}
	}
	return nil
}

func (t *trial) recordPprof(ctx context.Context, base string) error {
	seconds := int(math.Ceil(t.length.Seconds())) // The route takes whole seconds.
	saved := make(chan error, len(t.cluster.nodes))
	for i, n := range t.cluster.nodes {
		url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", n.http, seconds)
		go func() { saved <- download(ctx, url, fmt.Sprintf("%s-node%d.pprof", base, i+1)) }()
	}
	_, err := t.unmeasured(ctx, time.Duration(seconds)*time.Second)
	for range t.cluster.nodes {
		err = errors.Join(err, <-saved)
	}
	return err
}

func download(ctx context.Context, url, file string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, response.Status)
	}
	content, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	return os.WriteFile(file, content, 0o644)
}

func (t *trial) recordPerf(ctx context.Context, base string) error {
	var pids []string
	for _, pid := range t.cluster.pids() {
		pids = append(pids, strconv.Itoa(pid))
	}
	// perf records until its command ends, and cat ends with its input. Its echo shows that recording has begun.
	cmd := command("perf", "record", "-g", "--no-buildid", "-o", base+".perf", "-p", strings.Join(pids, ","), "--", "cat")
	var messages process.Output
	cmd.Stdout, cmd.Stderr = &messages, &messages
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	perf, err := process.Start(cmd)
	if err != nil {
		return err
	}
	defer perf.Kill()
	const echo = "the load begins\n"
	fmt.Fprint(input, echo)
	for !strings.Contains(messages.String(), echo) {
		if perf.Ended() || ctx.Err() != nil {
			return fmt.Errorf("it does not record\n%s", &messages)
		}
		time.Sleep(10 * time.Millisecond)
	}
	if _, err := t.unmeasured(ctx, t.length); err != nil {
		return err
	}
	input.Close()
	if err := perf.Wait(); err != nil {
		return fmt.Errorf("%w\n%s", err, &messages)
	}
	return nil
}
