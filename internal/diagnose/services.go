// SPDX-License-Identifier: Apache-2.0

package diagnose

import "fmt"

func (f *Facts) connectCauses() (causes []Cause) {
	if f.ConnectError != "" {
		causes = append(causes, Cause{
			Kind: ConnectUnavailable, Severity: Problem, Title: "Connect is not available", Command: Command("connect status"),
			Detail:  Say("Its connectors may have stopped. The request for their state failed: {}", fmt.Sprintf("%.300s", f.ConnectError)),
			Affects: []Link{{Title: "Connectors", Path: []string{"connectors"}}},
		})
	}
	return causes
}
