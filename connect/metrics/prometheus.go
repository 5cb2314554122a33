// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/connect"
	"gregor/connect/internal/remote"
)

// shareSetting is added by Plan: "1/3" takes the second of every three targets.
const shareSetting = "scrape.share"

// Prometheus returns the plugin prometheus-source, which scrapes Prometheus targets and writes a
// record for each measurement.
func Prometheus() connect.Plugin {
	return connect.Plugin{
		Name: "prometheus-source",
		Doc:  "Scrapes Prometheus endpoints and writes a record for each sample.",
		Settings: slices.Concat(commonSettings(), []connect.Setting{
			{Name: "scrape.targets", Type: connect.SettingList, Required: true, Doc: "URLs, or HOST:PORT for http://HOST:PORT/metrics."},
			{Name: "scrape.interval", Default: "15s", Required: true, Check: checkDuration, Doc: "The time between two scrapes of a target."},
			{Name: "scrape.timeout", Default: "10s", Required: true, Check: checkDuration, Doc: "How long a target has to answer."},
			{Name: "scrape.include", Doc: "A regular expression (RE2) that the whole name of a metric must match. Default: all."},
			{Name: "scrape.max.bytes", Type: connect.SettingInt, Default: "8388608", Check: connect.AtLeast(1), Doc: "A larger response, after decompression, fails the scrape."},
			{Name: "scrape.username", Doc: "The user for basic authentication."},
			{Name: "scrape.password", Type: connect.SettingPassword, Doc: "The password of that user."},
			{Name: "scrape.bearer.token", Type: connect.SettingPassword, Doc: "A token for bearer authentication."},
		}, remote.TLSSettings("")),
		Validate: func(c connect.Config) error {
			_, targetErr := parseTargets(c)
			_, includeErr := includedNames(c)
			return errors.Join(targetErr, includeErr)
		},
		Source: func() connect.Source { return prometheusSource{} },
	}
}

func checkDuration(text string) error {
	if d, err := time.ParseDuration(text); err != nil || d < time.Millisecond {
		return errors.New("must be a time with a unit, such as 500ms, 15s or 1m")
	}
	return nil
}

func includedNames(c connect.Config) (*regexp.Regexp, error) {
	pattern, err := regexp.Compile("^(?:" + cmp.Or(c.String("scrape.include"), ".*") + ")$")
	if err != nil {
		return nil, connect.InvalidSetting("scrape.include", "%v", err)
	}
	return pattern, nil
}

func parseTargets(c connect.Config) (targets []*url.URL, _ error) {
	for i, text := range c.List("scrape.targets") {
		if !strings.Contains(text, "://") {
			text = "http://" + text
		}
		u, err := url.Parse(text)
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
			return nil, connect.InvalidSetting("scrape.targets", "target %d is neither an http or https URL nor HOST:PORT", i+1)
		}
		u.Path = cmp.Or(u.Path, "/metrics")
		targets = append(targets, u)
	}
	if len(targets) == 0 {
		return nil, connect.InvalidSetting("scrape.targets", "the list is empty")
	}
	return targets, nil
}

type prometheusSource struct{}

// Plan does not copy the targets, which may hold resolved secrets.
func (prometheusSource) Plan(_ context.Context, c connect.Config, maxTasks int) ([]connect.Config, error) {
	plan := c.Repeat(min(maxTasks, len(c.List("scrape.targets"))))
	for i, task := range plan {
		task[shareSetting] = strconv.Itoa(i) + "/" + strconv.Itoa(len(plan))
	}
	return plan, nil
}

func (prometheusSource) Open(ctx context.Context, c connect.Config, task connect.Task) (connect.SourceTask, error) {
	targets, err := parseTargets(c)
	if err != nil {
		return nil, err
	}
	var index, tasks uint
	if _, err := fmt.Sscanf(c[shareSetting], "%d/%d", &index, &tasks); err != nil || tasks == 0 {
		index, tasks = 0, 1
	}
	s, err := newScraper(connect.AccessFrom(ctx), c, task)
	if err != nil {
		return nil, err
	}
	for i := int(index); i < len(targets); i += int(tasks) {
		delay := s.interval / time.Duration(len(targets)) * time.Duration(i) // The delay spreads the load and the memory.
		task.Go("scrape", func(ctx context.Context) error {
			s.follow(ctx, targets[i], delay)
			return nil
		})
	}
	return s, nil
}
