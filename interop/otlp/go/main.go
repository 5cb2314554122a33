// SPDX-License-Identifier: Apache-2.0

// This program sends each line of its input as a log entry through OpenTelemetry's gRPC exporter,
// and then a counter of the lines. The variables OTEL_* configure it.
package main

import (
	"bufio"
	"context"
	"log"
	"os"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlplog/otlploggrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	otellog "go.opentelemetry.io/otel/log"
	sdklog "go.opentelemetry.io/otel/sdk/log"
	"go.opentelemetry.io/otel/sdk/metric"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	logExporter, err := otlploggrpc.New(ctx)
	check(err)
	metricExporter, err := otlpmetricgrpc.New(ctx)
	check(err)
	logs := sdklog.NewLoggerProvider(sdklog.WithProcessor(sdklog.NewBatchProcessor(logExporter)))
	metrics := metric.NewMeterProvider(metric.WithReader(metric.NewPeriodicReader(metricExporter)))
	counter, err := metrics.Meter("shop").Int64Counter("lines")
	check(err)

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var record otellog.Record
		record.SetBody(attribute.StringValue(lines.Text()))
		logs.Logger("shop").Emit(ctx, record)
		counter.Add(ctx, 1)
	}
	check(logs.Shutdown(ctx))
	check(metrics.Shutdown(ctx))
}
