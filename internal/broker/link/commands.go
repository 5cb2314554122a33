// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/config/servicetopic"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/apierror"
)

// linkName is what can name a link, and so a file in the directory of sources.
var linkName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// Limits of a request.
const (
	maxPatterns       = 1000
	maxPromoteTimeout = 24 * time.Hour
)

var actions = map[linkstatus.Action]metaplan.LinkAction{
	linkstatus.Delete: metaplan.DeleteLink, linkstatus.Sync: metaplan.SyncLink, linkstatus.Pause: metaplan.PauseLink,
	linkstatus.Resume: metaplan.ResumeLink, linkstatus.Promote: metaplan.PromoteLink, linkstatus.Failover: metaplan.FailOverLink,
}

// Do carries out the request of a client whose rights are checked. Errors are Kafka's, with a message.
func (s *Service) Do(req *linkstatus.Request) (resp linkstatus.Response, err error) {
	if !s.started.Load() {
		return resp, kerr.BrokerNotAvailable
	}

	// The controller is asked in the broker's own name, and a change does not end with its client's connection.
	ctx, cancel := context.WithTimeout(s.ctx, 2*sourceTimeout)
	defer cancel()

	img := s.cfg.Image()
	all := req.Link == "" && (req.Action == linkstatus.Status || req.Action == linkstatus.Mirrors)
	switch {
	case !all && !linkName().MatchString(req.Link):
		return resp, apierror.New(kerr.InvalidRequest, "The name of a link has up to 64 letters, digits, '.', '_' and '-', and begins with a letter or a digit.")
	case !all && req.Action != linkstatus.Create && req.Action != linkstatus.Check && img.Link(req.Link) == nil:
		return resp, apierror.New(kerr.ResourceNotFound, "There is no link %s. gregor link status lists the links.", req.Link)
	}

	switch req.Action {
	case linkstatus.Status:
		resp.Links, err = s.status(ctx, img, req.Link)
		return resp, err
	case linkstatus.ReadAccess:
		resp.Access, err = s.readAccess(ctx, img.Link(req.Link))
		return resp, err
	case linkstatus.Check:
		resp.Preview, err = s.check(ctx, img, req)
		return resp, err
	case linkstatus.Mirrors:
	case linkstatus.Create:
		err = s.create(ctx, img, req)
	case linkstatus.Alter:
		err = s.alter(ctx, img, req)
	case linkstatus.Promote:
		err = s.promote(ctx, req)
	default:
		err = s.command(ctx, req)
	}
	if err != nil {
		return resp, err
	}

	img = s.cfg.Image()
	for l := range img.Links() {
		if all || l.Name == req.Link {
			resp.Links = append(resp.Links, plan.Describe(img, l, req.Ends))
		}
	}
	return resp, nil
}

func (s *Service) command(ctx context.Context, req *linkstatus.Request) error {
	action, known := actions[req.Action]
	switch {
	case !known:
		return apierror.New(kerr.InvalidRequest, "This broker does not know the action %q.", req.Action)
	case action == metaplan.PromoteLink && (req.TimeoutMillis <= 0 || req.TimeoutMillis > maxPromoteTimeout.Milliseconds()):
		return apierror.New(kerr.InvalidRequest, "The time-out of a promotion must be above 0 and at most %v.", maxPromoteTimeout)
	}
	return s.cfg.Controller.CommandLink(ctx, metaplan.LinkCommand{
		Action: action, Link: meta.Link{Name: req.Link}, Topics: req.Topics, Timeout: req.TimeoutMillis,
	})
}

// promote begins a promotion, and passes its waiver to the broker that runs the rounds.
func (s *Service) promote(ctx context.Context, req *linkstatus.Request) error {
	err := s.command(ctx, req)
	if err != nil || req.Waiver == (linkstatus.Waiver{}) {
		return err
	}

	img, waive := s.cfg.Image(), &peerRequest{}
	for _, x := range img.Mirrors(req.Link) {
		if len(req.Topics) == 0 || slices.Contains(req.Topics, img.TopicByID(x.Topic).Name) {
			promotion := metaplan.Promotion{Topic: x.Topic, Since: x.Since}
			waive.Waivers = append(waive.Waivers, promotionWaiver{Promotion: promotion, Waiver: req.Waiver, Link: req.Link})
		}
	}
	_, err = s.ask(ctx, runnerBroker(img), peerTimeout, waive)
	if err != nil {
		return apierror.New(kerr.BrokerNotAvailable, "The promotion has begun, but with all checks (%v). Repeat the command.", err)
	}
	return nil
}

func (s *Service) alter(ctx context.Context, img *meta.Image, req *linkstatus.Request) error {
	link := *img.Link(req.Link)
	addsSchemas := req.Schemas && !link.Schemas
	link.Topics, link.Groups = req.Topics, req.Groups
	link.Schemas = req.Schemas
	if err := checkSelection(img, &link, addsSchemas); err != nil {
		return err
	}
	return s.cfg.Controller.CommandLink(ctx, metaplan.LinkCommand{Action: metaplan.AlterLink, Link: link})
}

var errNoClient = apierror.New(kerr.InvalidRequest,
	"This embedded broker cannot reach the source of a link. Use gregor server, or package broker/services.")

// create checks the source before the link is recorded, so that a wrong address or password is told at once.
func (s *Service) create(ctx context.Context, img *meta.Image, req *linkstatus.Request) error {
	link := meta.Link{Name: req.Link, Topics: req.Topics, Groups: req.Groups, Schemas: req.Schemas, Reverse: req.Reverse}
	if err := checkNewLink(img, &link); err != nil {
		return err
	}
	if s.cfg.Open == nil {
		return errNoClient
	}
	source := s.open(link.Name)
	defer source.Close()
	asking, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	cluster, err := source.Describe(asking, nil)
	if err != nil {
		return apierror.New(kerr.InvalidConfig, "%v", err)
	}
	link.Cluster = cluster.RecordedID()
	return s.cfg.Controller.CommandLink(ctx, metaplan.LinkCommand{Action: metaplan.CreateLink, Link: link})
}

func checkNewLink(img *meta.Image, link *meta.Link) error {
	if img.Link(link.Name) != nil {
		return apierror.New(kerr.DuplicateResource, "Link %s exists already.", link.Name)
	}
	return checkSelection(img, link, link.Schemas)
}

func checkSelection(img *meta.Image, link *meta.Link, addsSchemas bool) error {
	mirror := img.ImportOf(plan.SchemasTopic)
	ownSchemas := img.Topic(plan.SchemasTopic) != nil && (mirror == nil || mirror.Link != link.Name)
	switch {
	case len(link.Topics)+len(link.Groups) > maxPatterns:
		return apierror.New(kerr.InvalidRequest, "A link can have at most %d patterns.", maxPatterns)
	case addsSchemas && !link.Reverse && ownSchemas:
		return apierror.New(kerr.PolicyViolation, "This cluster has a topic %s, whose schema ids would differ from the source's. Delete it if it has nothing that you need, or leave out --schemas.",
			plan.SchemasTopic)
	}
	if _, err := plan.NewSelector(link, servicetopic.List{}); err != nil {
		return apierror.New(kerr.InvalidRequest, "%v", err)
	}
	return nil
}

func (s *Service) readAccess(ctx context.Context, link *meta.Link) (*linkstatus.Access, error) {
	if s.cfg.Open == nil {
		return nil, errNoClient
	}
	source := s.open(link.Name)
	defer source.Close()
	if _, err := describe(ctx, source, link.Cluster, nil); err != nil {
		return nil, apierror.New(kerr.InvalidConfig, "%v", err)
	}
	access, err := source.Access(ctx)
	if err != nil {
		return nil, apierror.New(kerr.InvalidConfig, "%v", err)
	}
	return access, nil
}

// status asks the broker that runs the rounds. If that does not answer, this one tells what the leaders know.
func (s *Service) status(ctx context.Context, img *meta.Image, name string) ([]linkstatus.Link, error) {
	a, err := s.ask(ctx, runnerBroker(img), progressTimeout+time.Second, &peerRequest{Status: &name})
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, kerr.BrokerNotAvailable
	}
	if err != nil || (name != "" && len(a.Links) == 0) {
		return s.ownStatus(ctx, name), nil //nolint:nilerr // This is the fallback.
	}
	return a.Links, nil
}

// ownStatus looks at all links even if one is named, because a group may read topics of several.
func (s *Service) ownStatus(ctx context.Context, name string) []linkstatus.Link {
	img := s.cfg.Image()
	links := slices.Collect(img.Links())
	shown := func(link string) bool { return name == "" || link == name }
	found, groups := make([]*plan.Findings, len(links)), map[string]bool{}
	for i, m := range links {
		found[i] = s.findings(m.Name)
		for _, g := range found[i].Groups {
			groups[g.ID] = groups[g.ID] || (shown(m.Name) && plan.Movable(g))
		}
	}

	all := make([]linkstatus.Link, len(links))
	var asking sync.WaitGroup
	for i, m := range links {
		asking.Go(func() {
			var progress plan.Progresses
			var leaders sync.WaitGroup
			if shown(m.Name) {
				leaders.Go(func() { progress = s.mirrorProgress(ctx, img, m.Name) })
			}
			present, err := s.presentGroups(ctx, m, found[i], groups)
			leaders.Wait()

			all[i] = plan.Status(img, m, found[i], progress, s.now())
			plan.ConfirmGroups(&all[i], found[i], present, err)
		})
	}
	asking.Wait()

	plan.JoinGroups(all, found)
	return slices.DeleteFunc(all, func(l linkstatus.Link) bool { return !shown(l.Name) })
}

func (s *Service) findings(link string) *plan.Findings {
	if r := (*s.links.Load())[link].currentRunner(); r != nil {
		return r.latest.Load()
	}
	found := &plan.Findings{
		Services: s.cfg.Services, OffsetsWait: "The broker with the lowest id, which runs the rounds, has not answered.",
	}
	if s.cfg.Open == nil {
		found.Unreachable = errNoClient.Message
	}
	return found
}

// presentGroups reads the wanted groups in the source, unless the link lets none of them move anyway.
func (s *Service) presentGroups(ctx context.Context, m *meta.Link, f *plan.Findings, wanted map[string]bool) ([]plan.SourceGroup, error) {
	l := (*s.links.Load())[m.Name]
	concerned := slices.ContainsFunc(f.Groups, func(g linkstatus.Group) bool { return wanted[g.ID] })
	if l == nil || m.Paused || f.Unreachable != "" || !concerned {
		return nil, nil
	}

	// The client may outlast its context while it connects, and the status before a failover must not wait for a lost source.
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	var groups []plan.SourceGroup
	done := make(chan error, 1)
	go func() {
		var err error
		groups, err = l.source.Groups(ctx, func(id string) bool { return wanted[id] })
		done <- err
	}()
	select {
	case err := <-done:
		return groups, err
	case <-ctx.Done():
		return nil, errors.New("the source does not answer in time")
	}
}

// currentRunner returns nil if this broker does not run the link's rounds. l may be nil.
func (l *link) currentRunner() *runner {
	if l == nil {
		return nil
	}
	return l.runner.Load()
}

// Statuses returns the links whose rounds this broker runs, as their last rounds have left them.
func (s *Service) Statuses() (all []*linkstatus.Link) {
	links := *s.links.Load()
	for _, name := range slices.Sorted(maps.Keys(links)) {
		if r := links[name].currentRunner(); r != nil && r.summary.Load() != nil {
			all = append(all, r.summary.Load())
		}
	}
	return all
}
