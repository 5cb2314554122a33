# SPDX-License-Identifier: Apache-2.0
"""Measures directory-sink beside DuckDB. Both turn the same lines of JSON into Parquet files with Snappy.

The sink's figure is the CPU time of a standalone worker, from the creation of a connector until its files are stored, so it
includes consuming. DuckDB's is that of one COPY on one thread. The sides take turns, and the table has the medians.
"""

import argparse
import contextlib
import json
import pathlib
import random
import shutil
import statistics
import subprocess
import time

import duckdb

import localgregor

WORDS = "order cart item user page search view click pay ship return stock price list home help".split()


def log_line(rng, n):
    return {
        "time": 1_700_000_000_000 + 7 * n, "host": f"web{rng.randrange(200)}", "method": rng.choice(["GET", "GET", "POST"]),
        "path": f"/{rng.choice(WORDS)}/{rng.randrange(100_000)}", "status": rng.choice([200, 200, 200, 404, 500]),
        "seconds": round(rng.random(), 3), "cached": rng.random() < 0.3, "message": " ".join(rng.choices(WORDS, k=8)),
    }


def order(rng, n):
    return {
        "id": n, "session": f"{rng.getrandbits(128):032x}", "coupon": rng.choice([None, None, "WINTER"]),
        "customer": {"id": rng.randrange(10**6), "name": "Zoë " + rng.choice(WORDS), "address": {"zip": str(rng.randrange(10**5))}},
        "items": [
            {"sku": f"sku-{rng.randrange(5000)}", "count": rng.randrange(1, 5), "price": rng.randrange(10_000) / 100}
            for _ in range(rng.randrange(1, 6))
        ],
        "tags": rng.sample(WORDS, rng.randrange(4)),
    }


def wide_row(rng, _):
    makers = [lambda: rng.randrange(10**6), lambda: rng.choice(WORDS), lambda: round(rng.random() * 100, 2)]
    return {f"column_{i}": makers[i % 3]() for i in range(60) if rng.random() < 0.9}


# Each workload has the maker of its records, its share of --records, and the field that names its directories.
WORKLOADS = {
    "logs": (log_line, 1, None),
    "orders": (order, 0.5, None),
    "wide": (wide_row, 0.2, None),
    "logs-by-host": (log_line, 1, "host"),
}


def wait_until(what, condition):
    deadline = time.monotonic() + 600
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(what)
        time.sleep(0.25)


@contextlib.contextmanager
def started(log, *command):
    with open(log, "w") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        try:
            yield process
        finally:
            process.kill()


def succeeds(*command):
    return subprocess.run(command, capture_output=True).returncode == 0


def rows_in(directory):
    files = [str(f) for f in directory.rglob("*.parquet")]
    return duckdb.execute("SELECT sum(num_rows) FROM parquet_file_metadata(?)", [files]).fetchone()[0] if files else 0


class Worker:
    def __init__(self, stack, program, broker, directory):
        self.program, self.name, self.connectors = program, directory.name, 0
        self.address = f"127.0.0.1:{localgregor.free_ports(1)[0]}"
        directory.mkdir()
        properties = directory / "worker.properties"
        properties.write_text(
            f"bootstrap.servers={broker}\nlisteners=http://{self.address}\noffset.storage.file.filename={directory}/offsets\n"
            "task.shutdown.graceful.timeout.ms=600000\n")
        self.process = stack.enter_context(started(directory / "log", program, "connect", "--standalone", properties))
        wait_until("the worker starts", lambda: succeeds(program, "connect", "status", "--url", self.address))

    def manage(self, *args):
        return subprocess.check_output([self.program, "connect", *args, "--url", self.address], text=True, stderr=subprocess.STDOUT)

    def write(self, topic, _, records, field, out):
        self.connectors += 1
        name = f"{self.name}-{self.connectors}"
        layout = ["partitioner.class=FieldPartitioner", f"partition.field.name={field}"] if field else []

        before = localgregor.cpu_seconds(self.process.pid)
        self.manage("create", name, "connector.class=directory-sink", f"topics={topic}", f"topics.dir={out}", "format.class=parquet", *layout)
        wait_until("the sink reads all records", lambda: str(records) in self.manage("status", name).split())
        self.manage("stop", name)
        wait_until("the sink stores all records", lambda: rows_in(out) == records)
        seconds = localgregor.cpu_seconds(self.process.pid) - before

        self.manage("delete", name)
        return seconds


class DuckDB:
    def write(self, _, lines, records, field, out):
        out.mkdir()
        target = f"'{out}' (FORMAT parquet, PARTITION_BY ({field}))" if field else f"'{out}/all.parquet'"
        with duckdb.connect(config={"threads": 1}) as db:
            db.execute("SET partitioned_write_max_open_files = 1024")
            before = time.process_time()
            db.execute(f"COPY (FROM read_ndjson('{lines}')) TO {target}")
            seconds = time.process_time() - before
        assert rows_in(out) == records
        return seconds


def measure(args, broker, sides, workload):
    make, share, field = WORKLOADS[workload]
    records, rng, lines = int(args.records * share), random.Random(args.seed), args.dir / "lines.json"
    with open(lines, "w", encoding="utf-8") as f:
        f.writelines(json.dumps(make(rng, n), separators=(",", ":"), ensure_ascii=False) + "\n" for n in range(records))
    with open(lines, "rb") as f:
        subprocess.run([localgregor.GREGOR, "produce", workload, "-b", broker], stdin=f, check=True, capture_output=True)

    seconds, files, out = {name: [] for name in sides}, {}, args.dir / "out"
    for _ in range(args.rounds):
        for name, side in sides.items():
            seconds[name].append(side.write(workload, lines, records, field, out))
            files[name] = [f.stat().st_size for f in out.rglob("*.parquet")]
            shutil.rmtree(out)

    for name, times in seconds.items():
        median = statistics.median(times)
        print(f"| {workload} | {records} | {name} | {median:.2f} ({min(times):.2f}–{max(times):.2f}) "
              f"| {median / statistics.median(seconds['DuckDB']):.1f} | {len(files[name])} | {sum(files[name]) / 1e6:.1f} |", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--dir", type=pathlib.Path, required=True, help="an empty directory")
    parser.add_argument("--baseline", help="another build of the program, which is measured too")
    parser.add_argument("--records", type=int, default=500_000, help="the number of log lines; workloads with larger records have fewer")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=list(WORKLOADS))
    args = parser.parse_args()

    with contextlib.ExitStack() as stack:
        settings = "gregor.durable=false", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1"
        broker = stack.enter_context(localgregor.running(*settings)).address
        sides = {"Gregor": Worker(stack, localgregor.GREGOR, broker, args.dir / "gregor"), "DuckDB": DuckDB()}
        if args.baseline:
            sides["baseline"] = Worker(stack, args.baseline, broker, args.dir / "baseline")

        print(f"DuckDB {duckdb.__version__}\n\n| Workload | Records | Side | CPU seconds (range) | Times DuckDB | Files | MB |\n|---|--:|---|--:|--:|--:|--:|")
        for workload in args.workloads:
            measure(args, broker, sides, workload)


if __name__ == "__main__":
    main()
