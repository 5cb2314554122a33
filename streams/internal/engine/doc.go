// SPDX-License-Identifier: Apache-2.0

// Package engine builds the graph of a topology, and the operators of each task. It does not know the types of
// keys and values, so it is compiled once, and not again in each program. Package streams is its typed facade: it
// describes each type by a [Type], adapts the program's functions to [Ref], and documents what the operators do.
//
// Keys and values travel as lent pointers, under these rules:
//
//   - An operator never writes to a key or value that it receives. Its siblings and a retry get the same variable.
//   - An operator writes its results to variables of its own in each task, which Type.Variable makes. Results that
//     are in use together, such as the new and the old value, need a variable, coder or lookup each.
//   - What outlives the call, as in a cache or an asynchronous call, is copied or encoded.
//   - The graph has no cycles, so an operator is not called while its results are lent. Only [Processor.Emit] can
//     break that, and it then saves and restores the variables, or waits; see feedback.go.
//   - Queries run in the program's goroutines, and use no variable of a task.
package engine
