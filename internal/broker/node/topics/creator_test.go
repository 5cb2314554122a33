// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

// refuser is a controller that creates nothing, for a reason.
type refuser struct{ why string }

func (r *refuser) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := kmsg.NewPtrCreateTopicsResponse()
	for _, t := range req.(*kmsg.CreateTopicsRequest).Topics {
		a := kmsg.NewCreateTopicsResponseTopic()
		a.Topic, a.ErrorCode, a.ErrorMessage = t.Topic, kerr.InvalidReplicationFactor.Code, &r.why
		resp.Topics = append(resp.Topics, a)
	}
	return resp, nil
}

// TestInternalTopicThatCannotBe: clients only see COORDINATOR_NOT_AVAILABLE, so
// the log tells the operator why, once for each reason and not for each client.
func TestInternalTopicThatCannotBe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		Configs, err := config.Load(config.Options{})
		if err != nil {
			t.Fatal(err)
		}
		r := &refuser{why: "one broker is too few"}
		c := NewCreator(config.NewLive(Configs), r, imageOf(t), slog.New(slog.NewTextHandler(&out, nil)))
		defer c.Close()
		for _, why := range []string{"one broker is too few", "one broker is too few", "all are fenced"} {
			r.why = why
			c.CreateInternal(config.OffsetsTopic)
			synctest.Wait()
		}
		got := out.String()
		for _, why := range []string{"one broker is too few", "all are fenced"} {
			if n := strings.Count(got, why); n != 1 {
				t.Errorf("%q is told %d times:\n%s", why, n, got)
			}
		}
	})
}

func imageOf(t *testing.T, records ...meta.Record) *atomic.Pointer[meta.Image] {
	img, _, err := meta.Empty().With(records)
	assert.NoError(t, err)

	var image atomic.Pointer[meta.Image]
	image.Store(img)
	return &image
}

func TestAFencedBrokerDelaysAnInternalTopicOnlyBriefly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		live := config.NewLive(assert.Must(config.Load(config.Options{})))
		for fenced, want := range map[bool]time.Duration{false: 0, true: 2 * time.Second} {
			image := imageOf(t, meta.BrokerRecord{Broker: meta.Broker{ID: 1, Epoch: 1, Fenced: fenced}})
			c := NewCreator(live, &refuser{}, image, slog.New(slog.DiscardHandler))

			began := time.Now()
			c.CreateInternal(config.OffsetsTopic)
			c.wg.Wait()
			assert.Equal(t, fmt.Sprint("the delay with fenced=", fenced), time.Since(began), want)
			c.Close()
		}
	})
}
