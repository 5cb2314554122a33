// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"errors"
	"strings"

	"gregor/connect"
	"gregor/internal/base/javaregexp"
	"gregor/internal/base/javatime"
	"gregor/internal/service/connect/cache"
)

func regexRouter() []connect.Plugin {
	return onRecord("RegexRouter", "Renames the topics that match a regular expression.", newRegexRouter,
		required("regex", "A Java regular expression that must match the whole topic."),
		required("replacement", "The new topic, with $1 or ${name} for groups."))
}

func newRegexRouter(c connect.Config) (change, error) {
	pattern, err := javaregexp.Compile(c.String("regex"))
	if err != nil {
		return nil, connect.InvalidSetting("regex", "%v", err)
	}
	rename := func(topic string) (string, error) {
		if matches, err := pattern.Match(topic); !matches {
			return topic, err
		}
		return pattern.ReplaceFirst(topic, c.String("replacement"))
	}
	var topics cache.Map[string, string]
	return func(r *connect.Record) error {
		topic, err := topics.Get(r.Topic, rename)
		if err != nil {
			return err
		}
		r.Topic = topic
		return nil
	}, nil
}

func timestampRouter() []connect.Plugin {
	return onRecord("TimestampRouter", "Puts the record's timestamp into its topic.", newTimestampRouter,
		connect.Setting{Name: "topic.format", Default: "${topic}-${timestamp}", Doc: "The new topic, with ${topic} and ${timestamp}."},
		connect.Setting{Name: "timestamp.format", Default: "yyyyMMdd", Doc: "The SimpleDateFormat pattern of the timestamp, in UTC."})
}

func newTimestampRouter(c connect.Config) (change, error) {
	pattern, err := javatime.Compile(c.String("timestamp.format"))
	if err != nil {
		return nil, connect.InvalidSetting("timestamp.format", "%v", err)
	}
	format := c.String("topic.format")
	return func(r *connect.Record) error {
		if r.Time.IsZero() {
			return errors.New("the record has no timestamp")
		}
		r.Topic = strings.ReplaceAll(strings.ReplaceAll(format, "${topic}", r.Topic), "${timestamp}", pattern.Format(r.Time.UTC()))
		return nil
	}, nil
}
