// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/authorizer"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/controller"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/extension"
	"gregor/internal/security/acl"
)

// Members tracks the brokers' sessions; *controller.Members implements it. Its methods
// are called within a Decision.
type Members interface {
	Heartbeat(img *meta.Image, b plan.HeartbeatRequest) ([]meta.Record, plan.HeartbeatReply, error)
	Connected(id int32, epoch int64, conn any)
	Disconnected(id int32, epoch int64, conn any)
	RetryElections()
	Env() plan.Env
}

// Service serves the requests of all brokers while this node is the active controller.
type Service struct {
	controller Controller
	members    Members // nil: broker sessions are not tracked
	env        plan.Env
	// Measure returns an error if a body would take too much memory to decode; nil: no
	// check. It must be set before the first request.
	Measure func(key, version int16, body []byte) error
	// Rights returns those of a client for which a broker asks; nil: clients may do everything. It
	// must be set before the first request.
	Rights func(principal, host string, groups ...string) *acl.Rights
	// RightsKnown tells whether Rights knows more than the super users yet; nil: always.
	RightsKnown func() bool
	// Quota returns what a request is charged by for the partitions that it creates or deletes; nil:
	// there are no quotas. It must be set before the first request.
	Quota func(ctx context.Context, req kmsg.Request, from Caller) PartitionQuota
	// Tokens issues delegation tokens, by the clock Now. They must be set before the first request.
	Tokens plan.TokenIssuer
	Now    func() time.Time
	// FoundingWaits returns an error while the cluster's founding waits for an operator; nil: it never does. AbandonedFounding
	// tells that the operator has given up an earlier one. They must be set before the first request.
	FoundingWaits     func() error
	AbandonedFounding bool
	// Times are named in the answers to heartbeats, unless they are zero. DeletionDisabled is set by delete.topic.enable=false.
	// They must be set before the first request.
	Times            LeaseTimes
	DeletionDisabled bool

	mu             sync.Mutex // leaf: guards heartbeatConns
	heartbeatConns map[any]heartbeatConn
}

// heartbeatConn is the sender of the last heartbeat over a connection.
type heartbeatConn struct {
	id    int32
	epoch int64
}

// NewService makes the Service of a controller. env is used where members is nil.
func NewService(c Controller, members Members, env plan.Env) *Service {
	if members != nil {
		env = members.Env()
	}
	return &Service{controller: c, members: members, env: env, Now: time.Now, heartbeatConns: map[any]heartbeatConn{}}
}

// Caller is the origin of a request. Principal and Host are those of the client for
// which a broker forwards it, "" for the broker's own requests.
type Caller struct {
	Principal string
	Host      string
	Groups    []string
	ClientID  string // only where quotas need it
	// Conn is the connection that a heartbeat came over, compared only; nil
	// where the broker is in this process. Context ends with it.
	Conn    any
	Context context.Context //nolint:containedctx // ends with the connection, not with the call
}

// PartitionQuota is the quota of a client for one request.
type PartitionQuota interface {
	// Charge counts created or deleted partitions, or returns THROTTLING_QUOTA_EXCEEDED.
	Charge(partitions int) error
	// Throttle returns how long the client must wait before its next request.
	Throttle() time.Duration
}

// Serve decides a request, commits the records, and returns the response and the
// metadata version that contains the change. An error is a *kerr.Error or wraps one.
func (d *Service) Serve(ctx context.Context, req kmsg.Request, from Caller) (resp kmsg.Response, version int64, err error) {
	if err := d.checkFounding(req); err != nil {
		return nil, 0, err
	}

	name := nameOf(req)
	var heartbeat *kmsg.BrokerHeartbeatRequest
	if r, ok := req.(*kmsg.BrokerHeartbeatRequest); ok {
		heartbeat = r
	}

	var rights *acl.Rights
	if d.Rights != nil && from.Principal != "" {
		known := d.RightsKnown == nil || d.RightsKnown()
		rights = d.Rights(from.Principal, from.Host, from.Groups...)
		if !known && rights != nil && !rights.Super() {
			// Brokers try again after this error, and clients would not after a denial.
			return nil, 0, fmt.Errorf("%s: the ACLs are not loaded yet: %w", name, kerr.NotController)
		}
	}

	// The decision may run after Submit has returned because ctx ended.
	var answer atomic.Pointer[kmsg.Response]
	env := d.env
	var quota PartitionQuota
	if d.Quota != nil {
		quota = d.Quota(ctx, req, from)
		if quota != nil {
			env.Charge = quota.Charge
		}
	}

	waitsUntil := electionDeadline(ctx, req)
	version, err = d.submit(ctx, name, func(img *meta.Image) ([]meta.Record, error) {
		waits := false
		env.Waits = func() { waits = true }
		rs, resp, err := authorizer.Decide(rights, img, req, func(req kmsg.Request) ([]meta.Record, kmsg.Response, error) {
			return d.decide(img, req, from, env)
		})
		if waits && time.Now().Before(waitsUntil) {
			return nil, errElectionWaits
		}
		answer.Store(&resp)
		if heartbeat != nil && err == nil && d.members != nil && from.Conn != nil {
			d.members.Connected(heartbeat.BrokerID, heartbeat.BrokerEpoch, from.Conn)
		}
		return rs, err
	})

	if heartbeat != nil && err == nil && d.members != nil && from.Conn != nil && from.Context != nil {
		d.watchConnection(heartbeatConn{heartbeat.BrokerID, heartbeat.BrokerEpoch}, from)
	}
	if err != nil {
		return nil, version, translate(name, err)
	}

	resp = *answer.Load()
	if t, ok := resp.(kmsg.SetThrottleResponse); ok && quota != nil {
		t.SetThrottle(int32(quota.Throttle().Milliseconds()))
	}
	return resp, version, nil
}

// watchConnection calls Members.Disconnected when a heartbeat's connection closes.
func (d *Service) watchConnection(l heartbeatConn, from Caller) {
	d.mu.Lock()
	_, known := d.heartbeatConns[from.Conn]
	d.heartbeatConns[from.Conn] = l
	d.mu.Unlock()
	if known {
		return
	}
	context.AfterFunc(from.Context, func() {
		d.mu.Lock()
		last := d.heartbeatConns[from.Conn]
		delete(d.heartbeatConns, from.Conn)
		d.mu.Unlock()
		d.members.Disconnected(last.id, last.epoch, from.Conn)
	})
}

func nameOf(req kmsg.Request) string {
	switch req.Key() {
	case extension.KeyRaiseEpochs:
		return "RaiseLeaderEpochs"
	case extension.KeyCommitTier:
		return "CommitTier"
	case extension.KeyLeaveISR:
		return "LeaveISR"
	case extension.KeyBackupChange:
		return "ChangeBackup"
	case extension.KeyImports:
		return "Imports"
	case extension.KeyAdmit:
		return "Admit"
	}
	return kmsg.NameForKey(req.Key())
}

// decide passes a request to the function of plan that decides it.
// ListPartitionReassignments is among them because only the controller is sure to have
// the newest Image.
func (d *Service) decide(img *meta.Image, req kmsg.Request, from Caller, env plan.Env) ([]meta.Record, kmsg.Response, error) {
	if changesToken(req.Key()) {
		return d.decideToken(img, req, from)
	}

	// env belongs to this request: it charges the caller's quota of mutations, and notes an election that
	// waits. The decisions that need neither get d.env.
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		rs, resp := plan.CreateTopics(img, req, env)
		return rs, resp, nil
	case *kmsg.DeleteTopicsRequest:
		if d.DeletionDisabled {
			return nil, nil, plan.DeletionDisabled(req.Version)
		}
		rs, resp := plan.DeleteTopics(img, req, env)
		return rs, resp, nil
	case *kmsg.CreatePartitionsRequest:
		rs, resp := plan.CreatePartitions(img, req, env)
		return rs, resp, nil
	case *kmsg.IncrementalAlterConfigsRequest:
		rs, resp := plan.IncrementalAlterConfigs(img, req, d.env)
		// A partition without a leader gets no other event when unclean elections are allowed for it.
		d.retryElections(rs)
		return rs, resp, nil
	case *kmsg.AlterConfigsRequest:
		rs, resp := plan.AlterConfigs(img, req, d.env)
		d.retryElections(rs)
		return rs, resp, nil
	case *kmsg.ElectLeadersRequest:
		return d.elect(img, req, env)
	case *kmsg.AlterPartitionAssignmentsRequest:
		rs, resp := plan.AlterReassignments(img, req, d.env)
		return rs, resp, nil
	case *kmsg.UpdateFeaturesRequest:
		rs, resp := plan.UpdateFeatures(img, req, d.env)
		return rs, resp, nil
	case *kmsg.UnregisterBrokerRequest:
		rs, err := plan.UnregisterBroker(img, req.BrokerID, d.env)
		return rs, req.ResponseKind(), err
	case *kmsg.UnregisterControllerRequest:
		rs, err := plan.UnregisterController(img, req.ControllerID, d.env)
		return rs, req.ResponseKind(), err
	case *kmsg.CreateACLsRequest:
		rs, resp, err := plan.CreateACLs(img, req, d.env)
		return rs, resp, err
	case *kmsg.DeleteACLsRequest:
		rs, resp, err := plan.DeleteACLs(img, req, d.env)
		return rs, resp, err
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		rs, resp := plan.AlterSCRAMCredentials(img, req)
		return rs, resp, nil
	case *kmsg.AlterClientQuotasRequest:
		rs, resp, err := plan.AlterClientQuotas(img, req)
		return rs, resp, err
	case *kmsg.ListPartitionReassignmentsRequest:
		return nil, plan.ListReassignments(img, req), nil

	// Only nodes send the requests from here on. The types outside kmsg are Gregor's own.
	case *kmsg.BrokerRegistrationRequest:
		return d.register(img, req)
	case *kmsg.BrokerHeartbeatRequest:
		return d.heartbeat(img, req)
	case *kmsg.AlterPartitionRequest:
		return d.alterPartition(img, req)
	case *kmsg.AllocateProducerIDsRequest:
		return d.allocateProducerIDs(img, req)
	case *kmsg.AssignReplicasToDirsRequest:
		return d.assignDirs(img, req)
	case *kmsg.ControllerRegistrationRequest:
		return d.registerController(img, req)
	case *BackupRequest:
		rs, err := plan.ChangeBackup(img, &req.Change, d.Now(), d.env)
		return rs, &BackupResponse{}, err
	case *admitRequest:
		return d.admit(img, req)
	case *importsRequest:
		return d.decideImports(img, req)
	case *RaiseEpochsRequest:
		rs, err := plan.RaiseLeaderEpochs(img, req.Broker, req.BrokerEpoch, req.Asked)
		return rs, &RaiseEpochsResponse{}, err
	case *CommitTierRequest:
		rs, results, err := plan.CommitTier(img, &req.TierCommit, d.Now().UnixMilli())
		return rs, &CommitTierResponse{Results: results}, err
	case *LeaveISRRequest:
		rs, err := plan.LeaveISR(img, req.Broker, req.BrokerEpoch, req.replicas(), d.env)
		return rs, &LeaveISRResponse{}, err
	}
	return nil, nil, fmt.Errorf("%w: the controller does not serve api key %d", kerr.UnsupportedVersion, req.Key())
}

// retryElections retries the election of missing leaders: the changed settings may
// allow unclean elections.
func (d *Service) retryElections(rs []meta.Record) {
	if d.members != nil && len(rs) > 0 {
		d.members.RetryElections()
	}
}

func (d *Service) register(img *meta.Image, req *kmsg.BrokerRegistrationRequest) ([]meta.Record, kmsg.Response, error) {
	r, err := decodeRegistration(req)
	if err != nil {
		return nil, nil, err
	}
	// Only where there is no other broker that has to apply the registration first.
	others := img.BrokerCount() > 1 || (img.BrokerCount() == 1 && img.Broker(r.ID) == nil)
	r.Ready = r.Ready && !others
	rs, epoch, err := plan.RegisterBroker(img, r.Registration, d.env)
	if err != nil {
		return nil, nil, err
	}
	if r.Ready {
		next, _, err := img.With(rs)
		if err != nil {
			return nil, nil, err
		}
		more, err := plan.UnfenceBroker(next, r.ID, epoch, d.env)
		if err != nil {
			return nil, nil, err
		}
		rs = append(rs, more...)
	}
	resp := req.ResponseKind().(*kmsg.BrokerRegistrationResponse)
	resp.BrokerEpoch = epoch
	return rs, resp, nil
}

func (d *Service) heartbeat(img *meta.Image, req *kmsg.BrokerHeartbeatRequest) ([]meta.Record, kmsg.Response, error) {
	b := plan.HeartbeatRequest{Broker: req.BrokerID, Epoch: req.BrokerEpoch, Applied: req.CurrentMetadataOffset,
		Fence: req.WantFence, ShutDown: req.WantShutdown, Offline: req.OfflineLogDirs, Cordoned: req.CordonedLogDirs,
		Generation: heartbeatGeneration(req), Vitals: vitalsOf[plan.Vitals](&req.UnknownTags)}
	b.LogEnds = entriesOf(&req.UnknownTags, extension.TagLogEnds, readLogEnd)
	b.WithoutLog = entriesOf(&req.UnknownTags, extension.TagWithoutLog, readPartitionID)
	var rs []meta.Record
	var reply plan.HeartbeatReply
	var err error
	if d.members != nil {
		rs, reply, err = d.members.Heartbeat(img, b)
	} else {
		rs, reply, err = plan.Heartbeat(img, b, true, d.env)
	}
	resp := req.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
	resp.IsCaughtUp, resp.IsFenced, resp.ShouldShutdown = reply.CaughtUp, reply.Fenced, reply.ShutDown
	setVitals(&resp.UnknownTags, reply.Peers)
	setEntries(&resp.UnknownTags, extension.TagLogEnds, reply.AskedLogEnds, appendPartitionAtEpoch)
	if d.Times != (LeaseTimes{}) {
		d.Times.setIn(&resp.UnknownTags)
	}
	return rs, resp, err
}

func (d *Service) alterPartition(img *meta.Image, req *kmsg.AlterPartitionRequest) ([]meta.Record, kmsg.Response, error) {
	var asked []plan.ISRProposal
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			a := plan.ISRProposal{Topic: t.TopicID, Partition: p.Partition, LeaderEpoch: p.LeaderEpoch,
				PartitionEpoch: p.PartitionEpoch, Recovering: p.LeaderRecoveryState != 0}
			for _, m := range p.NewEpochISR {
				a.ISR = append(a.ISR, plan.ISRMember{Broker: m.BrokerID, Epoch: m.BrokerEpoch})
			}
			if req.Version < 3 {
				for _, id := range p.NewISR {
					a.ISR = append(a.ISR, plan.ISRMember{Broker: id, Epoch: -1})
				}
			}
			asked = append(asked, a)
		}
	}

	rs, results, err := plan.AlterPartition(img, req.BrokerID, req.BrokerEpoch, asked, d.env)
	if err != nil {
		return nil, nil, err
	}

	resp := req.ResponseKind().(*kmsg.AlterPartitionResponse)
	for _, t := range req.Topics {
		rt := kmsg.NewAlterPartitionResponseTopic()
		rt.TopidID = t.TopicID
		for range t.Partitions {
			r := results[0]
			results = results[1:]

			rp := kmsg.NewAlterPartitionResponseTopicPartition()
			rp.Partition = r.Partition
			if r.Err != nil {
				rp.ErrorCode = r.Err.Code
			} else {
				rp.LeaderID = r.State.Leader
				rp.LeaderEpoch = r.State.LeaderEpoch
				rp.PartitionEpoch = r.State.PartitionEpoch
				rp.ISR = r.State.ISR
				rp.LeaderRecoveryState = recoveryState(r.State.Recovering)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return rs, resp, nil
}

func recoveryState(recovering bool) int8 {
	if recovering {
		return 1
	}
	return 0
}

func (d *Service) assignDirs(img *meta.Image, req *kmsg.AssignReplicasToDirsRequest) ([]meta.Record, kmsg.Response, error) {
	var asked []plan.DirAssignment
	for _, dir := range req.Directories {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				asked = append(asked, plan.DirAssignment{Dir: dir.ID, Topic: t.TopicID, Partition: p.Partition})
			}
		}
	}
	rs, errs, err := plan.AssignDirs(img, req.BrokerID, req.BrokerEpoch, asked, d.env)
	if err != nil {
		return nil, nil, err
	}
	resp := req.ResponseKind().(*kmsg.AssignReplicasToDirsResponse)
	for _, dir := range req.Directories {
		rd := kmsg.NewAssignReplicasToDirsResponseDirectory()
		rd.ID = dir.ID
		for _, t := range dir.Topics {
			rt := kmsg.NewAssignReplicasToDirsResponseDirectoryTopic()
			rt.TopicID = t.TopicID
			for _, p := range t.Partitions {
				rp := kmsg.NewAssignReplicasToDirsResponseDirectoryTopicPartition()
				rp.Partition = p.Partition
				if errs[0] != nil {
					rp.ErrorCode = errs[0].Code
				}
				errs = errs[1:]
				rt.Partitions = append(rt.Partitions, rp)
			}
			rd.Topics = append(rd.Topics, rt)
		}
		resp.Directories = append(resp.Directories, rd)
	}
	return rs, resp, nil
}

// registerController registers a controller that is no broker. The directory is in a
// tagged field, because Kafka's request has none for it.
func (d *Service) registerController(img *meta.Image, req *kmsg.ControllerRegistrationRequest) ([]meta.Record, kmsg.Response, error) {
	c := meta.Controller{ID: req.ControllerID, Incarnation: req.IncarnationID}
	if old := img.Controller(c.ID); old != nil {
		c.Directory = old.Directory
	}
	req.UnknownTags.Each(func(tag uint32, v []byte) {
		if tag == extension.TagDirectory && len(v) == len(c.Directory) {
			c.Directory = meta.UUID(v)
		}
	})
	for _, l := range req.Listeners {
		c.Endpoints = append(c.Endpoints, meta.Endpoint{Listener: l.Name, Host: l.Host, Port: l.Port, Protocol: l.SecurityProtocol})
	}
	for _, f := range req.Features {
		c.Features = append(c.Features, meta.FeatureRange{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion})
	}
	rs, err := plan.RegisterController(img, c)
	return rs, req.ResponseKind(), err
}

// translate converts the controller's errors to Kafka's.
func translate(name string, err error) error {
	var k *kerr.Error
	switch {
	case err == nil || errors.As(err, &k):
		return err
	case errors.Is(err, controller.ErrNotController):
		return fmt.Errorf("%s: %w", name, kerr.NotController)
	case errors.Is(err, controller.ErrUnknown), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return fmt.Errorf("%s: %w", name, kerr.RequestTimedOut)
	case errors.Is(err, controller.ErrClosed):
		return fmt.Errorf("%s: %w", name, kerr.BrokerNotAvailable)
	case errors.As(err, new(*meta.LevelError)):
		return fmt.Errorf("%w: %s: %w", kerr.UnsupportedVersion, name, err)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// decode checks the size of a request's body with Measure, and decodes it.
func (d *Service) decode(req kmsg.Request, version int16, body []byte) error {
	if d.Measure != nil {
		if err := d.Measure(req.Key(), version, body); err != nil {
			return err
		}
	}
	req.SetVersion(version)
	return req.ReadFrom(body)
}

// Forward serves a request that another broker forwards. body is a ForwardRequest, the
// answer a ForwardResponse. conn is the connection it came over, and connected ends
// with that.
func (d *Service) Forward(connected context.Context, body []byte, conn any) []byte {
	var f ForwardRequest
	if err := f.ReadFrom(body); err != nil {
		return answerError(0, fmt.Errorf("%w: %w", kerr.InvalidRequest, err))
	}
	req := newRequest(f.Key)
	if req == nil || f.Version < 0 || f.Version > req.MaxVersion() {
		return answerError(0, fmt.Errorf("%w: api key %d version %d", kerr.UnsupportedVersion, f.Key, f.Version))
	}
	// A copy: kmsg's byte fields point into what they are read from.
	if err := d.decode(req, f.Version, append([]byte(nil), f.Body...)); err != nil {
		return answerError(0, fmt.Errorf("%w: %s: %w", kerr.InvalidRequest, nameOf(req), err))
	}
	ctx, cancel := context.WithTimeout(connected, time.Duration(max(f.TimeoutMillis, 1))*time.Millisecond)
	defer cancel()
	resp, version, err := d.Serve(ctx, req, Caller{
		Principal: f.Principal,
		Host:      f.Host,
		Groups:    f.Groups,
		ClientID:  f.ClientID,
		Conn:      conn,
		Context:   connected,
	})
	if err != nil {
		return answerError(version, err)
	}
	resp.SetVersion(f.Version)
	return (&ForwardResponse{Version: version, Body: resp.AppendTo(nil)}).AppendTo(nil)
}

func answerError(version int64, err error) []byte {
	code, message := apierror.Answer(err)
	if message == nil {
		message = &kerr.TypedErrorForCode(code).Description
	}
	return (&ForwardResponse{Code: code, Message: *message, Version: version}).AppendTo(nil)
}
