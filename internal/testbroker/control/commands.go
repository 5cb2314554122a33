// SPDX-License-Identifier: Apache-2.0

package control

import (
	"context"
	"errors"
)

// commands returns an empty action for each command.
func commands() map[string]action {
	return map[string]action{
		"start": &Options{}, "user": &user{}, "report": &report{}, "reset": &reset{}, "stop": &stop{},

		"create_topic": &createTopic{}, "delete_topic": &deleteTopic{},
		"produce": &produce{}, "records": &readRecords{}, "wait_for_records": &waitForRecords{},
		"wait_for_group": &waitForGroup{}, "wait_until_consumed": &waitUntilConsumed{}, "offsets": &groupOffsets{},

		"fail": &fail{}, "lose_request": &loseRequest{}, "lose_response": &loseResponse{}, "delay": &delay{},
		"wait_for_faults": &waitForFaults{}, "check_faults": &checkFaults{}, "clear_faults": &clearFaults{},

		"kill": &kill{}, "cut_power": &cutPower{}, "restart": &restart{}, "fill_disk": &fillDisk{}, "free_disk": &freeDisk{},
		"pause": &pause{}, "resume": &resume{}, "leader": &leader{}, "move_leader": &moveLeader{}, "expel": &expel{},
	}
}

type report struct{}

type reportResult struct {
	none
	Text string `json:"text"`
}

func (*report) run(ctx context.Context, c call) (result, error) {
	return reportResult{Text: c.Report(ctx)}, nil
}

type reset struct{}

func (*reset) run(ctx context.Context, c call) (result, error) { return none{}, c.Reset(ctx) }

type checkFaults struct{}

func (*checkFaults) run(_ context.Context, c call) (result, error) {
	return none{}, c.Faults().EndUnused()
}

// stop does not wait for start, so the session serves it itself.
type stop struct{}

func (*stop) run(context.Context, call) (result, error) { return nil, errors.ErrUnsupported }
