// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/extension"
)

// importsRequest has one of its fields. It and its response are JSON.
type importsRequest struct {
	unversioned
	Report  *plan.ImportReport `json:",omitempty"`
	Command *plan.LinkCommand  `json:",omitempty"`
	Round   *plan.LinkRound    `json:",omitempty"`
}

type importsResponse struct {
	unversioned
	Refused map[string]string `json:",omitempty"`
}

func (*importsRequest) Key() int16                  { return extension.KeyImports }
func (*importsRequest) ResponseKind() kmsg.Response { return &importsResponse{} }
func (r *importsRequest) ReadFrom(b []byte) error   { return json.Unmarshal(b, r) }
func (*importsResponse) Key() int16                 { return extension.KeyImports }
func (*importsResponse) RequestKind() kmsg.Request  { return &importsRequest{} }
func (r *importsResponse) ReadFrom(b []byte) error  { return json.Unmarshal(b, r) }

func (r *importsRequest) AppendTo(b []byte) []byte {
	text, _ := json.Marshal(r) // It cannot fail for numbers, strings and lists.
	return append(b, text...)
}

func (r *importsResponse) AppendTo(b []byte) []byte {
	text, _ := json.Marshal(r) // It cannot fail for strings.
	return append(b, text...)
}

// ReportImports reports on imported partitions that this broker leads. It fills in the broker and its epoch.
func (u *Client) ReportImports(ctx context.Context, r plan.ImportReport) error {
	r.Broker, r.BrokerEpoch = u.cfg.Node, u.epoch.Load()
	_, err := u.call(ctx, u.others, &importsRequest{Report: &r})
	return err
}

// CommandLink carries out an operator's request.
func (u *Client) CommandLink(ctx context.Context, c plan.LinkCommand) error {
	_, err := u.call(ctx, u.others, &importsRequest{Command: &c})
	return err
}

// RunLinkRound carries out the findings of a round, and returns why parts were refused.
func (u *Client) RunLinkRound(ctx context.Context, r plan.LinkRound) (map[string]string, error) {
	resp, err := u.call(ctx, u.others, &importsRequest{Round: &r})
	if err != nil {
		return nil, err
	}
	return resp.(*importsResponse).Refused, nil
}

func (d *Service) decideImports(img *meta.Image, req *importsRequest) (records []meta.Record, _ kmsg.Response, err error) {
	resp := &importsResponse{}
	now := d.Now().UnixMilli()
	switch {
	case req.Report != nil:
		records, err = plan.ReportImports(img, req.Report, now)
	case req.Command != nil:
		records, err = plan.CommandLink(img, req.Command, now, d.env)
	case req.Round != nil:
		records, resp.Refused, err = plan.RunLinkRound(img, req.Round, now, d.env)
	default:
		err = fmt.Errorf("%w: the request about imports is empty", kerr.InvalidRequest)
	}
	return records, resp, err
}
