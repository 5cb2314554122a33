// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/apierror"
)

// ScramUsers serves DescribeUserScramCredentials (key 50) and AlterUserScramCredentials (51).
type ScramUsers struct {
	Images     api.Images
	Controller api.Controller
}

// Routes returns the routes of the requests that this family serves.
func (f *ScramUsers) Routes() []api.Route {
	return []api.Route{
		api.On(kmsg.DescribeUserSCRAMCredentials, 0, 0, f.describe),
		api.On(kmsg.AlterUserSCRAMCredentials, 0, 0, f.alter),
	}
}

// scramMechanisms are Kafka's codes for SCRAM-SHA-256 and SCRAM-SHA-512.
var scramMechanisms = []int8{1, 2}

func (f *ScramUsers) describe(_ context.Context, _ *api.Call, req *kmsg.DescribeUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	img := f.Images.Image()
	asked := map[string]int{}
	var names []string
	for _, u := range req.Users {
		asked[u.Name]++
		if asked[u.Name] == 1 {
			names = append(names, u.Name)
		}
	}
	if len(req.Users) == 0 {
		for u := range img.ScramUsers() {
			names = append(names, u.Name)
		}
		names = slices.Compact(names)
	}
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	resp.ErrorMessage = new(string)
	for _, name := range names {
		resp.Results = append(resp.Results, describeScram(img, name, asked[name] > 1))
	}
	return resp, nil
}

func describeScram(img *meta.Image, name string, repeated bool) kmsg.DescribeUserSCRAMCredentialsResponseResult {
	r := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
	r.User = name
	var err error
	for _, m := range scramMechanisms {
		if s := img.Scram(name, m); s != nil && !repeated {
			c := kmsg.NewDescribeUserSCRAMCredentialsResponseResultCredentialInfo()
			c.Mechanism, c.Iterations = m, s.Iterations
			r.CredentialInfos = append(r.CredentialInfos, c)
		}
	}
	if repeated {
		err = apierror.New(kerr.DuplicateResource, "Cannot describe SCRAM credentials for the same user twice in a single request: %s", name)
	} else if len(r.CredentialInfos) == 0 {
		err = apierror.New(kerr.ResourceNotFound, "Attempt to describe a user credential that does not exist: %s", name)
	}
	r.ErrorCode, r.ErrorMessage = apierror.Answer(err)
	return r
}

func (f *ScramUsers) alter(ctx context.Context, _ *api.Call, req *kmsg.AlterUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	resp, err := f.Controller.Do(ctx, req)
	if err == nil || ctx.Err() != nil {
		return resp, err
	}
	var names []string
	for _, d := range req.Deletions {
		names = append(names, d.Name)
	}
	for _, u := range req.Upsertions {
		names = append(names, u.Name)
	}
	slices.Sort(names)
	refused := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	for _, name := range slices.Compact(names) {
		r := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		r.User = name
		r.ErrorCode, r.ErrorMessage = apierror.Answer(err)
		refused.Results = append(refused.Results, r)
	}
	return refused, nil
}
