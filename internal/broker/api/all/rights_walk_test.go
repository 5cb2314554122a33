// SPDX-License-Identifier: Apache-2.0

package all_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/memory"
	"gregor/internal/broker/access/audit"
	"gregor/internal/broker/access/authorizer"
	"gregor/internal/broker/api"
	"gregor/internal/broker/api/admin"
	"gregor/internal/broker/api/all"
	"gregor/internal/broker/api/apitest"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/acl"
)

// foreign is the name of everything in the requests of these tests.
const foreign = "foreign-name"

var foreignID = meta.UUID{7}

// fillRequest gives each list of a request one element, and names foreign wherever there is a name.
func fillRequest(v reflect.Value, field string, resource kmsg.ConfigResourceType) {
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[kmsg.ConfigResourceType]():
		v.SetInt(int64(resource))
	case strings.HasPrefix(v.Type().Name(), "ACL"):
		v.SetInt(2) // not UNKNOWN, which closes the connection
	case strings.HasSuffix(field, "TimeoutMillis") || field == "Acks":
		v.SetInt(1)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillRequest(v.Elem(), field, resource)
	case kind == reflect.String:
		v.SetString(foreign)
	case field == "TopicID":
		v.Set(reflect.ValueOf(foreignID))
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillRequest(v.Index(0), field, resource)
	case kind == reflect.Struct && field != "UnknownTags":
		for i := range v.NumField() {
			fillRequest(v.Field(i), v.Type().Field(i).Name, resource)
		}
	}
}

// foreignRequests returns requests of a route in all its versions, and for all types of resources with settings.
func foreignRequests(r api.Route) (requests []kmsg.Request) {
	resources := []kmsg.ConfigResourceType{kmsg.ConfigResourceTypeTopic}
	if strings.HasSuffix(r.Key.Name(), "Configs") {
		resources = []kmsg.ConfigResourceType{2, 4, 8, 16, 32, 64} // No type has the last number yet.
	}

	for version := r.Min; version <= r.Max; version++ {
		for _, resource := range resources {
			req := kmsg.RequestForKey(int16(r.Key))
			fillRequest(reflect.ValueOf(req).Elem(), "", resource)
			req.SetVersion(version)
			switch q := req.(type) {
			case *kmsg.DeleteTopicsRequest: // It names a topic once.
				q.Topics[0].Topic = nil
			case *kmsg.MetadataRequest:
				q.Topics[0].TopicID, q.AllowAutoTopicCreation = [16]byte{}, true
			case *kmsg.DescribeClusterRequest:
				q.EndpointType = 2 // controllers
			case *kmsg.FetchRequest:
				q.ReplicaID, q.ReplicaState.ID, q.SessionEpoch, q.ForgottenTopics = -1, -1, -1, nil
			case *kmsg.DescribeTopicPartitionsRequest:
				q.Cursor = nil
			}
			requests = append(requests, req)
		}
	}
	return requests
}

// stranger is a client without any right, at a broker and its controller.
type stranger struct {
	images  *apitest.OneImage
	rules   *acl.Rules
	log     *audit.Log
	asked   []authorizer.Right // by the last request
	denials int                // in the audit log, by the last request
	decided []kmsg.Request     // what the controller would have carried out
}

func newStranger(t *testing.T) *stranger {
	t.Helper()
	img, _, err := meta.Empty().With([]meta.Record{
		meta.ClusterRecord{ID: "c"},
		meta.TopicRecord{Name: foreign, ID: foreignID},
	})
	if err != nil {
		t.Fatal(err)
	}

	s := &stranger{images: &apitest.OneImage{Current: img}}
	s.rules = acl.NewRules(func(func(acl.Entry) bool) {}, acl.Options{
		Custom: func(_ acl.Client, resource acl.ResourceType, op acl.Operation, _ string, _ bool) bool {
			s.asked = append(s.asked, authorizer.Right{Operation: op, Resource: resource})
			return false
		},
	})
	return s
}

// Do is the active controller, which checks what it is sent.
func (s *stranger) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	decide := func(part kmsg.Request) ([]meta.Record, kmsg.Response, error) {
		s.decided = append(s.decided, part)
		return nil, part.ResponseKind(), nil
	}
	_, resp, err := authorizer.Decide(s.rules.Of(wire.Anonymous, ""), s.images.Current, req, decide)
	return resp, err
}

// send returns the body of the response, or an error if the handler has used a part of the broker that is nil.
func (s *stranger) send(t *testing.T, r api.Route, req kmsg.Request) (body []byte, err error) {
	t.Helper()
	s.asked, s.denials, s.decided = nil, 0, nil
	s.log = audit.Start(audit.Config{Now: time.Now, Changed: func(string, error) {}, File: s.countDenials})
	defer s.log.Close()
	defer s.log.Flush(t.Context())
	a, err := api.New(api.Config{Rules: func() *acl.Rules { return s.rules }, Images: s.images, Audit: s.log}, []api.Route{r})
	if err != nil {
		t.Fatal(err)
	}

	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the handler begins to work: %v", p)
		}
	}()
	reply, _ := a.Serve(t.Context(), &wire.Request{Key: req.Key(), Version: req.GetVersion(), Body: req.AppendTo(nil)})
	return reply.Body, nil
}

func (s *stranger) countDenials(_ context.Context, records [][]byte) error {
	for _, line := range records {
		var r audit.Record
		if json.Unmarshal(line, &r) == nil && r.Outcome == audit.Denied {
			s.denials++
		}
	}
	return nil
}

// namesOnly knows the names of topics. Its other methods panic.
type namesOnly struct{ api.Partitions }

func (namesOnly) TopicName([16]byte) string { return foreign }

// eagerCreator allows the automatic creation of topics, and panics if a handler asks for one.
type eagerCreator struct{}

func (eagerCreator) Allowed() bool { return true }

func (eagerCreator) Create(context.Context, []string) map[string]error { panic("creates a topic") }

// routes returns all routes with their real handlers. These have the metadata and the controller, and nothing else of a broker.
func (s *stranger) routes() map[kmsg.Key]api.Route {
	yes := func() bool { return true }
	routes := map[kmsg.Key]api.Route{}
	for _, r := range slices.Concat(append(all.Families(),
		api.NewProduce(api.ProduceConfig{Partitions: namesOnly{}}).Routes(),
		api.NewFetch(api.FetchConfig{Partitions: namesOnly{}}).Routes(),
		(&api.ShareFetch{
			Enabled: yes, Memory: api.NewMemory(memory.Process()), Quotas: new(api.Quotas), Errors: func(int16, int16, int) {},
		}).Routes(),
		(&api.Metadata{Images: s.images, Creator: eagerCreator{}, DescribeLimit: func() int { return 10 }}).Routes(),
		(&admin.Topics{Controller: s, DeleteEnabled: yes}).Routes(), (&admin.Cluster{Images: s.images, Controller: s}).Routes(),
		(&admin.Configs{Controller: s}).Routes(), (&admin.Elections{Controller: s}).Routes(), (&admin.ACLs{Controller: s}).Routes(),
		(&admin.ScramUsers{Controller: s}).Routes(), (&admin.ClientQuotas{Controller: s}).Routes(),
	)...) {
		routes[r.Key] = r
	}
	return routes
}

// In no version of any request does a client without rights get work done, and the audit log has its attempt.
func TestNoWorkWithoutRights(t *testing.T) {
	t.Parallel()
	s := newStranger(t)
	for key, r := range s.routes() {
		if key >= api.FirstPrivate || authorizer.KindOf(key) == authorizer.Open {
			continue
		}
		for _, req := range foreignRequests(r) {
			if err := s.checkRefusal(t, r, req); err != nil {
				t.Errorf("%s v%d: %v\n%+v", key.Name(), req.GetVersion(), err, req)
			}
		}
	}
}

// A family of requests that is missing in all.Families would escape TestNoWorkWithoutRights.
func TestEveryRuleIsWalked(t *testing.T) {
	t.Parallel()
	routes := newStranger(t).routes()
	notServed := []kmsg.Key{kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.FetchSnapshot}
	for key := range api.FirstPrivate {
		_, isWalked := routes[key]
		needsRights := authorizer.KindOf(key) != authorizer.Unknown && authorizer.KindOf(key) != authorizer.Open
		if needsRights && !isWalked && !slices.Contains(notServed, key) {
			t.Errorf("%s has a rule, want its route in all.Families", key.Name())
		}
	}
}

func (s *stranger) checkRefusal(t *testing.T, r api.Route, req kmsg.Request) error {
	t.Helper()
	// What the authorizer checks must not reach the handler. The other handlers run, and must need nothing that they lack.
	var served []kmsg.Request
	if authorizer.KindOf(r.Key) != authorizer.InHandler && !authorizer.OnController(r.Key) {
		r = api.On(r.Key, r.Min, r.Max, func(_ context.Context, _ *api.Call, part kmsg.Request) (kmsg.Response, error) {
			served = append(served, part)
			return part.ResponseKind(), nil
		})
	}
	if _, err := s.send(t, r, req); err != nil {
		return err
	}

	// These list what the client may see, which is no denial even if it is nothing.
	lists := r.Key == kmsg.ListGroups || r.Key == kmsg.ListTransactions || r.Key == kmsg.DescribeDelegationToken ||
		(r.Key == kmsg.DescribeCluster && req.GetVersion() == 0)
	for _, part := range slices.Concat(served, s.decided) {
		if b := part.AppendTo(nil); !lists && (bytes.Contains(b, []byte(foreign)) || bytes.Contains(b, foreignID[:])) {
			return fmt.Errorf("this part is served: %+v", part)
		}
	}
	if s.denials == 0 && !lists {
		return errors.New("the audit log has no denial")
	}
	for _, right := range s.asked {
		if !slices.Contains(authorizer.Rights(r.Key), right) {
			return fmt.Errorf("it needs %v, which its rule does not name", right)
		}
	}
	return nil
}

// A broker checks a request with a tagged field itself, since its handler may do more than forward it.
func TestTaggedRequestsAreCheckedFirst(t *testing.T) {
	t.Parallel()
	s := newStranger(t)
	for key, r := range s.routes() {
		if !authorizer.OnController(key) {
			continue
		}
		requests := foreignRequests(r)
		req := requests[len(requests)-1]
		if !req.IsFlexible() {
			t.Fatalf("%s has no version with tagged fields", key.Name())
		}
		reflect.ValueOf(req).Elem().FieldByName("UnknownTags").Addr().Interface().(*kmsg.Tags).Set(20000, []byte{1})
		r = api.On(r.Key, r.Min, r.Max, func(_ context.Context, _ *api.Call, part kmsg.Request) (kmsg.Response, error) {
			b := part.AppendTo(nil)
			if authorizer.KindOf(key) == authorizer.OnCluster || bytes.Contains(b, []byte(foreign)) || bytes.Contains(b, foreignID[:]) {
				t.Errorf("%s: the handler gets %+v", key.Name(), part)
			}
			return part.ResponseKind(), nil
		})
		if _, err := s.send(t, r, req); err != nil {
			t.Errorf("%s: %v", key.Name(), err)
		}
	}
}

// A client without rights gets the same refusal whatever the broker's files contain, and whether they exist.
func TestSettingsAreNotResolvedWithoutRights(t *testing.T) {
	t.Parallel()
	secrets := filepath.Join(t.TempDir(), "secrets.properties")
	if err := os.WriteFile(secrets, []byte("key=canary"), 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := config.Load(config.Options{Hostname: "box", Overrides: []string{
		"config.providers=file", "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
	}})
	if err != nil {
		t.Fatal(err)
	}
	s := newStranger(t)
	routes := (&admin.Configs{Live: config.NewLive(loaded), Image: s.images.Image, Controller: s}).Routes()
	route := routes[slices.IndexFunc(routes, func(r api.Route) bool { return r.Key == kmsg.IncrementalAlterConfigs })]

	for _, path := range []string{secrets, secrets + ".absent"} {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
				{Name: "listener.name.plaintext.plain.sasl.jaas.config", Value: new("${file:" + path + ":key}")},
			},
		}}
		body, err := s.send(t, route, req)
		if err != nil {
			t.Fatal(err)
		}
		resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
		if err := resp.ReadFrom(body); err != nil {
			t.Fatal(err)
		}
		want := kerr.ClusterAuthorizationFailed
		if got := resp.Resources[0]; got.ErrorCode != want.Code || *got.ErrorMessage != want.Description {
			t.Errorf("%s: error %d, %q; want %v", filepath.Base(path), got.ErrorCode, *got.ErrorMessage, want)
		}
	}
}
