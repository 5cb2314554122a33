// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/tier"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire/peer"
)

// callTimeout bounds a call, including the wait for markers and for commits of offsets.
const callTimeout = 5 * time.Second

// send sends calls to their brokers at once, and then passes each task with its result to record.
func (s *Service) send(ctx context.Context, peers *peer.Pool, calls plan.Calls, record func(plan.Task, plan.Result)) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var recording sync.Mutex
	var sending sync.WaitGroup
	for broker, call := range calls {
		sending.Go(func() {
			results, err := s.call(ctx, peers, broker, call)
			recording.Lock()
			defer recording.Unlock()
			for i, task := range call.Tasks {
				if err != nil {
					record(task, plan.Result{Err: fmt.Sprintf("broker %d: %v", broker, err)})
				} else {
					record(task, results[i])
				}
			}
		})
	}
	sending.Wait()
}

func (s *Service) call(ctx context.Context, peers *peer.Pool, broker int32, call *plan.Call) ([]plan.Result, error) {
	if broker == s.cfg.Broker().NodeID {
		return s.answer(ctx, call), nil
	}
	body, err := json.Marshal(call)
	if err != nil {
		return nil, err
	}
	answer, err := peers.To(broker).Do(ctx, peer.Request{Key: extension.KeyBackupCall, Flexible: true, Body: body})
	if err != nil {
		return nil, err
	}
	defer answer.Release()
	var results []plan.Result
	if err := json.Unmarshal(answer.Body, &results); err != nil {
		return nil, err
	}
	if len(results) != len(call.Tasks) {
		return nil, fmt.Errorf("it has answered %d of %d tasks", len(results), len(call.Tasks))
	}
	return results, nil
}

// ServeCall answers a request with extension.KeyBackupCall. s is nil on a broker without a store.
func (s *Service) ServeCall(ctx context.Context, body []byte) ([]byte, error) {
	call := new(plan.Call)
	if err := json.Unmarshal(body, call); err != nil {
		return nil, err
	}
	if s == nil || (s.cfg.Tier == nil && call.Step != plan.Import && call.Step != plan.Offsets) {
		return json.Marshal(inTurn(call, func(plan.Task) plan.Result { return plan.Result{Err: "its leader has no gregor.tier.url"} }))
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return json.Marshal(s.answer(ctx, call))
}

// task carries out a task at the leader of its partition.
type task func(ctx context.Context, call *plan.Call, t plan.Task, p *replica.Partition) (plan.Result, error)

func (s *Service) answer(ctx context.Context, call *plan.Call) []plan.Result {
	at := func(do task) func(plan.Task) plan.Result {
		return func(t plan.Task) plan.Result { return s.atLeader(ctx, call, t, do) }
	}
	switch call.Step {
	case plan.Starts:
		return atOnce(call, at(s.readStart))
	case plan.Hold:
		return atOnce(call, at(s.holdCommits))
	case plan.Release:
		return atOnce(call, at(s.releaseCommits))
	case plan.Groups:
		return atOnce(call, at(s.readGroups))
	case plan.ConnectEnds, plan.Ends, plan.SchemaEnds:
		return inTurn(call, at(readEnd))
	case plan.Upload:
		return s.uploads.poll(ctx, call, func(ctx context.Context, t plan.Task, _ func(int64)) plan.Result {
			return s.atLeader(ctx, call, t, s.upload)
		})
	case plan.Supply, plan.CopyAnew, plan.Prune:
		return s.uploads.poll(ctx, call, func(ctx context.Context, t plan.Task, _ func(int64)) plan.Result {
			return s.atLeader(ctx, call, t, s.tendObjects)
		})
	case plan.Drop:
		return inTurn(call, func(t plan.Task) plan.Result {
			s.deletions.resume(t.Key, call.ID)
			return plan.Result{}
		})
	case plan.Import:
		return s.imports.poll(ctx, call, func(ctx context.Context, t plan.Task, reached func(int64)) plan.Result {
			return s.atLeader(ctx, call, t, s.importer(reached))
		})
	case plan.Offsets:
		return atOnce(call, at(s.writeGroups))
	}
	return inTurn(call, func(plan.Task) plan.Result { return plan.Result{Err: "its leader runs an older version"} })
}

func inTurn(call *plan.Call, do func(plan.Task) plan.Result) []plan.Result {
	results := make([]plan.Result, len(call.Tasks))
	for i, t := range call.Tasks {
		results[i] = do(t)
	}
	return results
}

func atOnce(call *plan.Call, do func(plan.Task) plan.Result) []plan.Result {
	results := make([]plan.Result, len(call.Tasks))
	var wg sync.WaitGroup
	for i, t := range call.Tasks {
		wg.Go(func() { results[i] = do(t) })
	}
	wg.Wait()
	return results
}

// atLeader carries out a task if this broker leads its partition in the task's epoch.
func (s *Service) atLeader(ctx context.Context, call *plan.Call, t plan.Task, do task) plan.Result {
	topic := s.applied.Load().TopicByID(t.Topic)
	if topic == nil || topic.Partition(t.Index) == nil || topic.Partition(t.Index).LeaderEpoch < t.Epoch {
		// The topic may also be deleted, so a long step must not wait for it.
		return plan.Result{Err: "the metadata of its leader are behind", Again: call.Step != plan.Upload}
	}
	p := s.cfg.Table.ByID(t.Topic, t.Index)
	if p == nil {
		return plan.Result{Err: "its leader has changed"}
	}
	if epoch, leads := p.LeaderEpoch(); !leads || epoch != t.Epoch {
		return plan.Result{Err: "its leader has changed"}
	}
	result, err := do(ctx, call, t, p)
	if key, damaged := tier.DamagedKey(err); damaged && call.Step == plan.Import && s.cfg.Tier != nil {
		s.suspect(ctx, key)
	}
	if err != nil {
		result.Err = errorText(err)
		result.Again = errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.OffsetNotAvailable)
	}
	return result
}

// errorText leaves out the name of Kafka's error where there is a message. The text is never empty, because results and
// responses without one count as successes.
func errorText(err error) string {
	if e, ok := err.(*apierror.Error); ok { //nolint:errorlint // A wrapped error has more to say.
		return cmp.Or(e.Message, e.Kind.Description)
	}
	return cmp.Or(err.Error(), "an unknown error")
}
