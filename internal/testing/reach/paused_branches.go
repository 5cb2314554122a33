// SPDX-License-Identifier: Apache-2.0

package main

// pausedBranches mark the rare branches that only a paused read reaches: no simulated time passes between the loading of the list
// of segments and Acquire. The build for coverage has no pauses, so these print a line each time, and the suite model counts them.
var pausedBranches = fault{name: "paused-branches", edits: []edit{
	{storage + "read.go", "if !s.Acquire() {", "if !s.Acquire() {\nprintln(\"reached: a segment was gone before a read acquired it\")"},
}}
