// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/api/apitest"
	"gregor/internal/broker/meta"
)

func TestDescribeCluster(t *testing.T) {
	t.Parallel()
	images := &apitest.OneImage{Current: apitest.MetadataImage(t)}
	f := &Cluster{Images: images, NodeID: 1}
	ask := func(version int16, kind int8, fenced bool) (*kmsg.DescribeClusterResponse, error) {
		req := kmsg.NewPtrDescribeClusterRequest()
		req.EndpointType, req.IncludeFencedBrokers = kind, fenced
		r, err := f.describe(t.Context(), &api.Call{Version: version}, req)
		if err != nil {
			return nil, err
		}
		return r.(*kmsg.DescribeClusterResponse), nil
	}
	if r, err := ask(0, 0, false); err != nil || len(r.Brokers) != 1 || r.ClusterID != "kluster" {
		t.Errorf("%+v %v", r, err)
	}
	if r, err := ask(2, 1, true); err != nil || len(r.Brokers) != 2 || !r.Brokers[1].IsFenced {
		t.Errorf("%+v %v", r, err)
	}
	if _, err := ask(1, 2, false); !errors.Is(err, kerr.MismatchedEndpointType) {
		t.Errorf("controllers where there are none: %v", err)
	}
	if _, err := ask(1, 3, false); !errors.Is(err, kerr.UnsupportedEndpointType) {
		t.Errorf("an unknown type: %v", err)
	}
	images.Current, _, _ = images.Current.With([]meta.Record{
		meta.ControllerRecord{Controller: meta.Controller{ID: 1, Endpoints: []meta.Endpoint{{Host: "ctl", Port: 9093}}}},
	})
	if r, err := ask(1, 2, false); err != nil || len(r.Brokers) != 1 || r.Brokers[0].Host != "ctl" {
		t.Errorf("controllers: %+v %v", r, err)
	}
}

func TestAControllerThatKnowsNoControllersYetAsksForARetry(t *testing.T) {
	t.Parallel()
	f := &Cluster{Images: &apitest.OneImage{Current: apitest.MetadataImage(t)}, NodeID: 1}
	req := kmsg.NewPtrDescribeClusterRequest()
	req.EndpointType = controllerEndpoints

	_, err := f.describe(t.Context(), &api.Call{Version: 1, ListenerKinds: api.ControllerListener}, req)

	if !errors.Is(err, kerr.NotController) {
		t.Errorf("got %v, want NOT_CONTROLLER, after which clients try again", err)
	}
}
