// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"regexp"
	"strconv"
)

// exposedPaths finds the stores and key files that a secured node reports as open to all users of its machine.
func exposedPaths(metricsPage string) (list []Finding) {
	series := regexp.MustCompile(`(?m)^gregor_path_exposed\{path=(".*")\} 1`)
	for _, labels := range series.FindAllStringSubmatch(metricsPage, -1) {
		path, err := strconv.Unquote(labels[1])
		if err != nil {
			path = labels[1]
		}

		list = append(list, Finding{
			Check: "file permissions", State: stateWarning,
			Found: "every user of the server's machine can read the records or credentials in " + path,
			Do:    "remove their access with chmod o-rwx; users who need it can get it through its group",
		})
	}
	return list
}
