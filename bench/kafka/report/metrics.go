// SPDX-License-Identifier: Apache-2.0

package report

import (
	"math"
	"strconv"
	"strings"
)

// metric is a figure that is derived from a round. Its function reports false if the round does not have it.
type metric struct {
	title   string
	of      func(Sample) (float64, bool)
	noRatio bool
}

func gigabytes(s Sample) float64      { return float64(s.Records) * float64(s.RecordSize) / 1e9 }
func millionRecords(s Sample) float64 { return float64(s.Records) / 1e6 }
func thousandth(Sample) float64       { return 1e-3 }

func quotient(title string, numerator, denominator func(Sample) float64) metric {
	return metric{title: title, of: func(s Sample) (float64, bool) { return numerator(s) / denominator(s), denominator(s) > 0 }}
}

func percentile(title string, pick func(*Percentiles) float64) metric {
	return metric{title: title, of: func(s Sample) (float64, bool) {
		if s.Latency == nil {
			return 0, false
		}
		return pick(s.Latency), true
	}}
}

func seconds(s Sample) float64    { return s.Seconds }
func serverCPU(s Sample) float64  { return s.Servers }
func machineCPU(s Sample) float64 { return s.Machine }

func compiler(title string, per func(Sample) float64) metric {
	of := func(s Sample) (float64, bool) { return s.Compiler / per(s), per(s) > 0 }
	return metric{title: title, of: of, noRatio: true}
}

var (
	megabytesPerSecond = quotient("MB/s", func(s Sample) float64 { return gigabytes(s) * 1e3 }, seconds)
	recordsPerSecond   = quotient("records/s", func(s Sample) float64 { return float64(s.Records) }, seconds)
	serverPerGB        = quotient("server CPU, s/GB", serverCPU, gigabytes)
	machinePerGB       = quotient("machine CPU, s/GB", machineCPU, gigabytes)
	p50                = percentile("p50, ms", func(p *Percentiles) float64 { return p.P50 })
	p99                = percentile("p99, ms", func(p *Percentiles) float64 { return p.P99 })
	p999               = percentile("p99.9, ms", func(p *Percentiles) float64 { return p.P999 })
	memory             = metric{title: "memory, MB", of: func(s Sample) (float64, bool) { return s.MemoryMB, true }}
)

func ofDevice(title string, fraction func(*Device) (numerator, denominator float64)) metric {
	return metric{title: title, of: func(s Sample) (float64, bool) {
		if s.Device == nil {
			return 0, false
		}
		numerator, denominator := fraction(s.Device)
		return numerator / denominator, denominator > 0
	}}
}

var (
	writtenPerByte      = ofDevice("written, B/B", func(d *Device) (float64, float64) { return d.BytesWritten, d.BytesAppended })
	readPerByte         = ofDevice("read, B/B", func(d *Device) (float64, float64) { return d.BytesRead, d.BytesAppended })
	operationsPerSecond = ofDevice("operations/s", func(d *Device) (float64, float64) { return d.Reads + d.Writes, d.Seconds })

	deviceMegabytesPerSecond = ofDevice("device, MB/s", func(d *Device) (float64, float64) {
		return (d.BytesRead + d.BytesWritten) / 1e6, d.Seconds
	})
)

func (k Kind) metrics() []metric {
	switch k {
	case Throughput:
		return []metric{megabytesPerSecond, p50, p99, p999, serverPerGB, machinePerGB, compiler("JIT, s/GB", gigabytes), memory}
	case Start:
		return []metric{
			quotient("first acknowledgement, ms", seconds, thousandth), quotient("server CPU, ms", serverCPU, thousandth), memory,
		}
	default:
		return []metric{
			recordsPerSecond, p50, p99, p999,
			quotient("server CPU, µs a record", serverCPU, millionRecords),
			quotient("machine CPU, µs a record", machineCPU, millionRecords),
			compiler("JIT, µs a record", millionRecords), memory,
		}
	}
}

// number formats a value with so many significant digits, and with commas between thousands.
func number(value float64, digits int) string {
	if value == 0 {
		return "0"
	}
	if value < 0 {
		return "-" + number(-value, digits)
	}
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(value, 'e', digits-1, 64), 64)
	decimals := max(0, digits-1-int(math.Floor(math.Log10(rounded)+1e-9)))
	whole, fraction, hasFraction := strings.Cut(strconv.FormatFloat(rounded, 'f', decimals, 64), ".")
	for i := len(whole) - 3; i > 0; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if hasFraction {
		return whole + "." + fraction
	}
	return whole
}

// ratioText keeps three digits from 1 on, where two would hide a difference of some percent.
func ratioText(value float64) string {
	if value < 1 {
		return number(value, 2)
	}
	return number(value, 3)
}
