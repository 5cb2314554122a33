// SPDX-License-Identifier: Apache-2.0

package localgregor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/testing/freeport"
)

// Quorum has the address of each controller's listener, by the id of its node. Kafka understands its properties too.
type Quorum map[int]string

// NewQuorum chooses free ports for the controllers with the ids 1 to n.
func NewQuorum(n int) (Quorum, error) {
	q := Quorum{}
	for id := 1; id <= n; id++ {
		addr, err := freeport.Addr()
		if err != nil {
			return nil, err
		}
		q[id] = addr
	}
	return q, nil
}

// Voters returns the property that lists the controllers.
func (q Quorum) Voters() string {
	var voters []string
	for _, id := range slices.Sorted(maps.Keys(q)) {
		voters = append(voters, fmt.Sprintf("%d@%s", id, q[id]))
	}
	return "controller.quorum.voters=" + strings.Join(voters, ",")
}

// Listeners returns the property for a broker that serves clients at addr, and is also a controller if the quorum has its id.
func (q Quorum) Listeners(id int, addr string) string {
	if q[id] == "" {
		return "listeners=PLAINTEXT://" + addr
	}
	return "listeners=PLAINTEXT://" + addr + ",CONTROLLER://" + q[id]
}

// Membership returns the properties, apart from the listeners, that make such a broker a member of the cluster.
func (q Quorum) Membership(id int) []string {
	roles := "broker,controller"
	if q[id] == "" {
		roles = "broker"
	}
	return []string{fmt.Sprint("node.id=", id), "process.roles=" + roles, "controller.listener.names=CONTROLLER", q.Voters()}
}

// Settings returns both Listeners and Membership.
func (q Quorum) Settings(id int, addr string) []string {
	return append(q.Membership(id), q.Listeners(id, addr))
}
