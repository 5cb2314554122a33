// SPDX-License-Identifier: Apache-2.0

package control

import (
	"context"
	"errors"
)

// commands returns an empty action for each command.
func commands() map[string]action {
	return map[string]action{
		"start": &start{}, "user": &user{}, "report": &report{}, "stop": &stop{},

		"create_topic": &createTopic{}, "produce": &produce{}, "records": &readRecords{}, "wait_for_records": &waitForRecords{},
		"wait_for_group": &waitForGroup{}, "wait_until_consumed": &waitUntilConsumed{},

		"fail": &fail{}, "lose_request": &loseRequest{}, "lose_response": &loseResponse{}, "delay": &delay{},
		"wait_for_faults": &waitForFaults{}, "clear_faults": &clearFaults{},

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

// stop does not wait for start, so the session serves it itself.
type stop struct{}

func (*stop) run(context.Context, call) (result, error) { return nil, errors.ErrUnsupported }
