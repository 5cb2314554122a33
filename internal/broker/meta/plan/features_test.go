// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

func raise(feature string, level int16, kind int8) *kmsg.UpdateFeaturesRequest {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = feature, level, kind
	req.FeatureUpdates = append(req.FeatureUpdates, u)
	return req
}

// TestHeldBack: a level goes up when every node that is registered knows it,
// down or not, voters among them; otherwise all are named who do not.
func TestHeldBack(t *testing.T) {
	t.Parallel()
	img := cluster(t, 3)
	older := []meta.FeatureRange{{Name: "metadata.version", Min: 1, Max: 4}}
	two, three := *img.Broker(2), *img.Broker(3)
	two.Features, three.Features, three.Fenced = older, nil, true
	img = with(t, img, meta.BrokerRecord{Broker: two}, meta.BrokerRecord{Broker: three},
		meta.ControllerRecord{Controller: meta.Controller{ID: 1, Incarnation: dir(100), Features: img.Broker(1).Features}},
		meta.ControllerRecord{Controller: meta.Controller{ID: 5}},
		meta.ControllerRecord{Controller: meta.Controller{ID: 6, Incarnation: dir(106), Features: older}})
	e := env()
	e.Voters = func() []int32 { return []int32{1, 5, 7} }

	records, resp := UpdateFeatures(img, raise("metadata.version", 5, upgrade), e)
	check(t, "held back", resp.ErrorCode, kerr.InvalidUpdateVersion)
	const want = "The update failed for all features since the following feature had an error: Invalid update version 5 for feature metadata.version. Broker 2 only supports versions 1-4; Broker 3 does not support this feature.; " +
		"controller 5 has not registered, and may not support this feature; Controller 6 only supports versions 1-4; " +
		"controller 7 has not registered, and may not support this feature"
	if got := *resp.ErrorMessage; got != want || len(records) > 0 {
		t.Errorf("%d records, %s", len(records), got)
	}

	// Brokers that are removed for good are unregistered, controllers too unless they
	// vote; those that come back know it.
	for _, id := range []int32{3, 6} {
		records, err := UnregisterBroker(img, id, e)
		if err != nil {
			t.Fatal(err)
		}
		img = with(t, img, records...)
	}
	if _, err := UnregisterBroker(img, 5, e); !errors.Is(err, kerr.BrokerIDNotRegistered) {
		t.Errorf("a voter was forgotten: %v", err)
	}
	two.Features = img.Broker(1).Features
	img = with(t, img, meta.BrokerRecord{Broker: two})
	for _, id := range []int32{5, 7} {
		records, err := RegisterController(img, meta.Controller{ID: id, Incarnation: dir(107), Features: two.Features})
		if err != nil {
			t.Fatal(err)
		}
		img = with(t, img, records...)
	}
	records, resp = UpdateFeatures(img, raise("metadata.version", 5, upgrade), e)
	check(t, "known to all", resp.ErrorCode, nil)
	img = with(t, img, records...)

	// From now on brokers that do not support it are refused.
	if _, err := RegisterController(img, meta.Controller{ID: 6, Features: older}); !errors.Is(err, kerr.UnsupportedVersion) {
		t.Errorf("an older controller: %v", err)
	}
	_, _, err := RegisterBroker(img, Registration{
		ID:          3,
		ClusterID:   "c",
		Incarnation: dir(103),
		Dirs:        []meta.UUID{dir(3)},
		Features:    older,
	}, e)
	if !errors.Is(err, kerr.UnsupportedVersion) || !strings.Contains(err.Error(), "finalized version 5 of metadata.version") {
		t.Errorf("an older broker: %v", err)
	}
}

func TestUnregisterController(t *testing.T) {
	t.Parallel()
	img := with(t, meta.Empty(), meta.FeatureRecord{Name: meta.MetadataVersion, Level: 29},
		meta.ControllerRecord{Controller: meta.Controller{ID: 1}}, meta.ControllerRecord{Controller: meta.Controller{ID: 2}})
	e := env()
	e.Node = 1
	refused := func(id int32, want *kerr.Error) {
		t.Helper()
		if _, err := UnregisterController(img, id, e); !errors.Is(err, want) {
			t.Errorf("controller %d: %v", id, err)
		}
	}
	refused(2, kerr.UnsupportedVersion)
	img = with(t, img, meta.FeatureRecord{Name: meta.MetadataVersion, Level: 33})
	refused(1, kerr.InvalidRequest)
	refused(3, kerr.ControllerIDNotRegistered)
	records, err := UnregisterController(img, 2, e)
	if err != nil {
		t.Fatal(err)
	}
	img = with(t, img, records...)
	if img.Controller(2) != nil || img.Controller(1) == nil {
		t.Error("not controller 2 alone is gone")
	}
}

// Kafka lowers metadata.version only across levels without new metadata.
func TestDowngradeOfMetadataVersion(t *testing.T) {
	t.Parallel()
	e := env()
	e.Supported = []meta.FeatureRange{{Name: meta.MetadataVersion, Min: 29, Max: 33}}
	for _, tt := range []struct {
		from, to int16
		kind     int8
		want     string
	}{
		{31, 30, safeDowngrade, ""},
		{33, 32, safeDowngrade, "Unsupported metadata.version downgrade from 33 to 32. Refusing to perform the requested downgrade because it might delete metadata information."},
		{31, 29, unsafeDowngrade, "Unsupported metadata.version downgrade from 31 to 29. Unsafe metadata downgrade is not supported in this version."},
		{29, 33, upgrade, ""},
	} {
		img := with(t, meta.Empty(), meta.FeatureRecord{Name: meta.MetadataVersion, Level: tt.from})
		_, resp := UpdateFeatures(img, raise(meta.MetadataVersion, tt.to, tt.kind), e)
		got := ""
		if resp.ErrorMessage != nil {
			got = strings.TrimPrefix(*resp.ErrorMessage, "The update failed for all features since the following feature had an error: ")
		}
		if got != tt.want || (resp.ErrorCode == 0) != (tt.want == "") {
			t.Errorf("from %d to %d: code %d, %s", tt.from, tt.to, resp.ErrorCode, got)
		}
	}
}

// TestNoWayBack: what the log may hold at a level of ours cannot be unwritten.
func TestNoWayBack(t *testing.T) {
	t.Parallel()
	img := with(t, meta.Empty(), meta.FeatureRecord{Name: meta.GregorVersion, Level: 2})
	e := env()
	e.Supported = []meta.FeatureRange{{Name: meta.GregorVersion, Min: 1, Max: 2}}
	for _, kind := range []int8{safeDowngrade, unsafeDowngrade} {
		_, resp := UpdateFeatures(img, raise(meta.GregorVersion, 1, kind), e)
		check(t, "down", resp.ErrorCode, kerr.InvalidUpdateVersion)
	}
}

func TestUpdateFeatures(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		what    string
		feature string
		level   int16
		kind    int8
		want    *kerr.Error
		after   int16
	}{
		{"up", "metadata.version", 5, upgrade, nil, 5},
		{"the same", "metadata.version", 3, upgrade, nil, 3},
		{"too high", "metadata.version", 6, upgrade, kerr.InvalidUpdateVersion, 3},
		{"down as up", "metadata.version", 2, upgrade, kerr.InvalidUpdateVersion, 3},
		{"down", "metadata.version", 2, safeDowngrade, nil, 2},
		{"down by force", "metadata.version", 1, unsafeDowngrade, nil, 1},
		{"up as down", "metadata.version", 4, safeDowngrade, kerr.InvalidUpdateVersion, 3},
		{"off, but it cannot be", "metadata.version", 0, unsafeDowngrade, kerr.InvalidUpdateVersion, 3},
		{"negative", "metadata.version", -1, upgrade, kerr.InvalidUpdateVersion, 3},
		{"unknown", "group.version", 1, upgrade, kerr.InvalidUpdateVersion, 0},
		{"unknown kind", "metadata.version", 4, 9, kerr.InvalidUpdateVersion, 3},
	} {
		img := cluster(t, 1)
		req := kmsg.NewPtrUpdateFeaturesRequest()
		u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
		u.Feature, u.MaxVersionLevel, u.UpgradeType = c.feature, c.level, c.kind
		req.FeatureUpdates = append(req.FeatureUpdates, u)
		records, resp := UpdateFeatures(img, req, env())
		check(t, c.what, resp.ErrorCode, c.want)
		if got := with(t, img, records...).Feature(c.feature); got != c.after {
			t.Errorf("%s: level %d, want %d", c.what, got, c.after)
		}
		req.ValidateOnly = true
		if records, _ := UpdateFeatures(img, req, env()); len(records) > 0 {
			t.Errorf("%s: validating made records", c.what)
		}
	}
}
