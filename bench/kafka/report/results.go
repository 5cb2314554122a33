// SPDX-License-Identifier: Apache-2.0

// Package report holds the results of a comparison, and renders them as Markdown and SVG. It measures nothing.
package report

import (
	"slices"
	"strconv"
	"strings"

	"gregor/bench/internal/stats"
)

// Results is one run. Its JSON has every round, so it can be rendered again.
type Results struct {
	Command      string   `json:"command"`
	Machine      string   `json:"machine"`
	Versions     []string `json:"versions"`
	Rounds       int      `json:"rounds"`
	RoundSeconds float64  `json:"round_seconds"`
	Rows         []Row    `json:"rows"`
}

// Kind decides which figures of a row are shown, and in which units.
type Kind string

// The kinds of rows.
const (
	Throughput Kind = "throughput" // Figures are for each byte.
	Latency    Kind = "latency"    // Figures are for each record.
	Appends    Kind = "appends"    // Figures are for each append.
	Start      Kind = "start"      // Figures are for a start.
	DiskWait   Kind = "disk-wait"  // Each row has figures of its own.
	Day        Kind = "day"        // Figures are for each event.
)

// Setup is where a row runs.
type Setup struct {
	Nodes  int
	Zones  bool   // A proxy delays the connections between nodes.
	Volume string // Each node has an emulated volume with this profile. Without one they share the local disk.
}

// Suffix returns what follows the @ in the name of a row.
func (s Setup) Suffix() string {
	suffix := strconv.Itoa(s.Nodes)
	if s.Zones {
		suffix += "z"
	}
	if s.Volume != "" {
		suffix += ":" + s.Volume
	}
	return suffix
}

// Setup returns where the row has run.
func (r Row) Setup() Setup { return Setup{r.Nodes, r.Zones, r.Volume} }

// Row is a workload in one setup.
type Row struct {
	Name        string       `json:"name"`
	Title       string       `json:"title"`
	Description string       `json:"description"`
	Kind        Kind         `json:"kind"`
	Nodes       int          `json:"nodes"`
	Zones       bool         `json:"zones,omitempty"`
	Volume      string       `json:"volume,omitempty"`
	Skipped     string       `json:"skipped,omitempty"` // It says why the machine cannot run the row.
	Sides       []Side       `json:"sides,omitempty"`
	Comparisons []Comparison `json:"comparisons,omitempty"`
}

// Side has the rounds of one system in a row. A side that has failed has no figures, whatever rounds it has completed.
type Side struct {
	Name    string   `json:"name"`
	Failure string   `json:"failure,omitempty"`
	Rounds  []Sample `json:"rounds"`
}

// Comparison names the numerator and the denominator of ratios.
type Comparison struct {
	Side    string `json:"side"`
	Against string `json:"against"`
}

// Sample is one round of one side.
type Sample struct {
	Load
	Usage
	Device  *Device  `json:"device,omitempty"`
	Figures []Figure `json:"figures,omitempty"`
	Events  []Event  `json:"events,omitempty"`
}

// Figure is a result that only one workload has. Its title includes the unit.
type Figure struct {
	Title string  `json:"title"`
	Value float64 `json:"value"`
}

// Device is the work of a node's emulated volume up to the end of a round's final sync, as the mean of the nodes.
type Device struct {
	Reads         float64 `json:"reads"`
	Writes        float64 `json:"writes"`
	BytesRead     float64 `json:"bytes_read"`
	BytesWritten  float64 `json:"bytes_written"`
	BytesAppended float64 `json:"bytes_appended"` // The values of the records that each node has got.
	BusySeconds   float64 `json:"busy_s"`         // The busiest volume needs this long for its work, at its limits.
	ClientSeconds float64 `json:"client_s"`       // The client's own time, which Load.Seconds exceeds if the volume needs longer.
	Seconds       float64 `json:"seconds"`        // The whole load or BusySeconds, whichever is longer.
}

// Load is what the client has seen.
type Load struct {
	Records    int          `json:"records"`
	RecordSize int          `json:"record_bytes"`
	Seconds    float64      `json:"seconds"`
	Latency    *Percentiles `json:"latency_ms,omitempty"`
}

// Percentiles are in milliseconds.
type Percentiles struct {
	P50  float64 `json:"p50"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p999"`
}

// Usage has CPU-seconds from the start of a round to the end of its final sync, and memory.
type Usage struct {
	Servers    float64 `json:"servers_cpu_s"`     // The side's processes, without Compiler.
	Compiler   float64 `json:"jit_cpu_s"`         // The JIT compilers of the side's JVMs.
	Client     float64 `json:"client_cpu_s"`      // The client and the benchmark itself.
	OtherSides float64 `json:"other_sides_cpu_s"` // The servers whose turn it is not.
	Machine    float64 `json:"machine_cpu_s"`     // Everything but Compiler, Client and OtherSides.
	MemoryMB   float64 `json:"memory_mb"`         // The sum of the peak resident memory of the side's processes.
}

// Spread summarizes the values of the rounds.
type Spread struct {
	Median, Low, High float64
}

func spreadOf(values []float64) (Spread, bool) {
	if len(values) == 0 {
		return Spread{}, false
	}
	return Spread{Median: stats.Median(values), Low: slices.Min(values), High: slices.Max(values)}, true
}

// values returns a figure of each round of a side, or nothing unless all rounds have it.
func (r Row) values(side string, m metric) []float64 {
	i := slices.IndexFunc(r.Sides, func(s Side) bool { return s.Name == side })
	if i < 0 || r.Sides[i].Failure != "" {
		return nil
	}
	var values []float64
	for _, sample := range r.Sides[i].Rounds {
		value, ok := m.of(sample)
		if !ok {
			return nil
		}
		values = append(values, value)
	}
	return values
}

func (r Row) figure(side string, m metric) (Spread, bool) {
	return spreadOf(r.values(side, m))
}

// ratio divides round by round, because neighbouring rounds have had the most similar conditions.
func (r Row) ratio(c Comparison, m metric) (Spread, bool) {
	numerators, denominators := r.values(c.Side, m), r.values(c.Against, m)
	if len(numerators) != len(denominators) {
		return Spread{}, false
	}
	var ratios []float64
	for i, denominator := range denominators {
		if denominator <= 0 {
			return Spread{}, false
		}
		ratios = append(ratios, numerators[i]/denominator)
	}
	return spreadOf(ratios)
}

// byWorkload groups the rows that are separate runs of one workload.
func byWorkload(rows []Row) (workloads [][]Row) {
	for _, row := range rows {
		i := slices.IndexFunc(workloads, func(runs []Row) bool { return runs[0].Name == row.Name })
		if i < 0 {
			i, workloads = len(workloads), append(workloads, nil)
		}
		workloads[i] = append(workloads[i], row)
	}
	return workloads
}

func sideNames(rows []Row) (names []string) {
	for _, row := range rows {
		for _, side := range row.Sides {
			if !slices.Contains(names, side.Name) {
				names = append(names, side.Name)
			}
		}
	}
	return names
}

func (r Results) setups() []Setup {
	var setups []Setup
	for _, row := range r.Rows {
		setups = append(setups, row.Setup())
	}
	slices.SortFunc(setups, func(a, b Setup) int { return strings.Compare(a.Suffix(), b.Suffix()) })
	return slices.Compact(setups)
}

func (r Results) rowsOf(setup Setup, kinds ...Kind) []Row {
	return slices.DeleteFunc(slices.Clone(r.Rows), func(row Row) bool { return row.Setup() != setup || !slices.Contains(kinds, row.Kind) })
}
