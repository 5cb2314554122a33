// SPDX-License-Identifier: Apache-2.0

// Package http has the sinks that speak HTTP: one sends records to any endpoint, at least once, and one indexes them in
// Elasticsearch or OpenSearch.
package http

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"gregor/connect"
	"gregor/connect/http/internal/search"
	"gregor/connect/internal/remote"
)

// Plugins returns two sinks: one for HTTP endpoints, and one for Elasticsearch and OpenSearch.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{
		Name:    "http-sink",
		Classes: []connect.Class{{Connector: "io.aiven.kafka.connect.http.HttpSinkConnector", Task: "io.aiven.kafka.connect.http.HttpSinkTask"}},
		Doc:     "Posts the values of records to a URL, singly or in batches.",
		Settings: slices.Concat(requestSettings(), oauthSettings(), remote.TLSSettings("http."),
			remote.Ignored("kafka.retry.backoff.ms", "max.outstanding.records", "http.ssl.trust.all.certs")),
		Validate: validate,
		Sink:     func() connect.Sink { return sink{} },
	}, search.Plugin()}
}

func requestSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "http.url", Required: true, Check: checkURL, Doc: "Where to send records."},
		{Name: "http.method", Default: http.MethodPost, OneOf: []string{http.MethodPost, http.MethodPut, http.MethodPatch}, Doc: "Method of the requests."},
		{Name: "http.authorization.type", Default: "none", OneOf: []string{"none", "static", "oauth2"}, Doc: "Where the Authorization header comes from."},
		{Name: "http.headers.authorization", Type: connect.SettingPassword, Check: checkHeaderValue, Doc: "The Authorization header, for the type static."},
		{Name: "http.headers.content.type", Check: checkHeaderValue, Doc: "The Content-Type header."},
		{Name: "http.headers.additional", Type: connect.SettingList, Doc: "Further headers, each as name:value. Their values are treated as secrets."},
		{Name: "http.timeout", Type: connect.SettingInt, Default: "30", Check: connect.AtLeast(1), Doc: "Seconds that a request may take."},
		{Name: "http.proxy.host", Doc: "Host of an HTTP proxy."},
		{Name: "http.proxy.port", Type: connect.SettingInt, Default: "80", Check: connect.Between(1, 65535), Doc: "Port of the proxy."},
		{Name: "batching.enabled", Type: connect.SettingBoolean, Default: "false", Doc: "Send several records in a request."},
		{Name: "batch.max.size", Type: connect.SettingInt, Default: "500", Check: connect.Between(1, 1_000_000), Doc: "Most records in a request."},
		{Name: "batch.prefix", Doc: "Text before a batch."},
		{Name: "batch.separator", Doc: "Text between records. Default: a line feed."},
		{Name: "batch.suffix", Doc: "Text after a batch. Default: a line feed."},
		remote.DecimalFormat("decimal.format"),
		{Name: "gregor.bad.record.statuses", Type: connect.SettingList, Default: "400,409,413,422", Check: checkStatuses, Doc: "Statuses by which the endpoint blames a record. Leave out those that it also sends for other reasons."},
		{Name: "max.retries", Type: connect.SettingInt, Default: "-1", Check: connect.AtLeast(-1), Doc: "Retries of a request before the task fails; -1 for no limit."},
		{Name: "retry.backoff.ms", Type: connect.SettingInt, Default: "3000", Check: connect.AtLeast(0), Doc: "Pause before a retry, unless Retry-After asks for a longer one."},
	}
}

func checkURL(text string) error {
	if u, err := url.Parse(text); err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return errors.New("must be a URL that begins with http:// or https://")
	}
	return nil
}

func checkStatuses(list string) error {
	for _, item := range (connect.Config{"": list}).List("") {
		if status, _ := strconv.Atoi(item); status < 400 || status > 599 {
			return errors.New("must list HTTP statuses from 400 to 599")
		}
	}
	return nil
}

func checkHeaderValue(text string) error {
	if !httpguts.ValidHeaderFieldValue(text) {
		return errors.New("must not contain line breaks or control characters")
	}
	return nil
}

func validate(c connect.Config) error {
	_, err := requestHeader(c)
	kind := c.String("http.authorization.type")
	required := map[string][]string{
		"static": {"http.headers.authorization"},
		"oauth2": {"oauth2.access.token.url", "oauth2.client.id", "oauth2.client.secret"},
	}
	errs := []error{err}
	for _, name := range required[kind] {
		if !c.Has(name) {
			errs = append(errs, connect.InvalidSetting(name, "is required when http.authorization.type is %s", kind))
		}
	}
	if kind != "static" && c.Has("http.headers.authorization") {
		errs = append(errs, connect.InvalidSetting("http.headers.authorization", "needs http.authorization.type=static"))
	}
	return errors.Join(errs...)
}

func requestHeader(c connect.Config) (http.Header, error) {
	header := http.Header{}
	for i, item := range c.List("http.headers.additional") {
		name, value, found := strings.Cut(item, ":")
		name = strings.TrimSpace(name)
		if !found || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, connect.InvalidSetting("http.headers.additional", "item %d is not name:value on one line", i+1)
		}
		header.Add(name, strings.TrimSpace(value))
	}
	for name, setting := range map[string]string{
		"Content-Type": "http.headers.content.type", "Authorization": "http.headers.authorization",
	} {
		if c.Has(setting) {
			header.Set(name, c.String(setting))
		}
	}
	return header, nil
}
