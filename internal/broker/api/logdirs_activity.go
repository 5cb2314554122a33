// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/activity"
)

// addActivity adds the broker's activity report if the request asks for it; see
// docs/formats/activity.md.
func (l *LogDirs) addActivity(ctx context.Context, c *Call, asked, answer *kmsg.Tags) (err error) {
	asked.Each(func(tag uint32, content []byte) {
		if tag != activity.Tag || l.Activity == nil {
			return
		}
		var req activity.Request
		if len(content) > maxActivityRequest || json.Unmarshal(content, &req) != nil {
			err = kerr.InvalidRequest
		} else if content, err = l.Activity(ctx, req, c.rights.Quiet()); err == nil {
			answer.Set(tag, content)
		}
	})
	return err
}

// addDetails answers an activity.DetailsRequest.
func (l *LogDirs) addDetails(c *Call, asked, answer *kmsg.Tags) error {
	content, found := taggedField(asked, activity.DetailsTag)
	if !found || l.Details == nil {
		return nil
	}
	var req activity.DetailsRequest
	if len(content) > maxActivityRequest || json.Unmarshal(content, &req) != nil {
		return kerr.InvalidRequest
	}
	content, err := json.Marshal(l.Details(req, c.rights.Quiet()))
	answer.Set(activity.DetailsTag, content)
	return err
}

// taggedField returns a tagged field.
func taggedField(tags *kmsg.Tags, wanted uint32) (content []byte, found bool) {
	tags.Each(func(tag uint32, b []byte) {
		if tag == wanted {
			content, found = b, true
		}
	})
	return content, found
}

const maxActivityRequest = 64 << 10
