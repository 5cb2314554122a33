# SPDX-License-Identifier: Apache-2.0
"""Sends each line of the input as a log entry through OpenTelemetry's gRPC exporter, and then a
counter of the lines. The variables OTEL_* configure the program."""
import sys

from opentelemetry.exporter.otlp.proto.grpc.log_exporter import OTLPLogExporter
from opentelemetry.exporter.otlp.proto.grpc.metric_exporter import OTLPMetricExporter
from opentelemetry.sdk.logs import LoggerProvider
from opentelemetry.sdk.logs.export import BatchLogRecordProcessor
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader

# Python takes OTEL_EXPORTER_OTLP_TIMEOUT as seconds, and Go as milliseconds.
TIMEOUT_SECONDS = 120

logs = LoggerProvider()
logs.add_log_record_processor(BatchLogRecordProcessor(OTLPLogExporter(timeout=TIMEOUT_SECONDS)))
metrics = MeterProvider([PeriodicExportingMetricReader(OTLPMetricExporter(timeout=TIMEOUT_SECONDS))])
counter = metrics.get_meter("shop").create_counter("lines")

for line in sys.stdin:
    logs.get_logger("shop").emit(body=line.rstrip("\n"))
    counter.add(1)
logs.force_flush()
logs.shutdown()
metrics.shutdown()
