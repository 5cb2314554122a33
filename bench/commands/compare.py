# SPDX-License-Identifier: Apache-2.0
"""Compares the CPU time of Gregor's commands with that of a peer, against one broker that this program starts.

lines: gregor produce and consume beside kcat. Both producers are idempotent, wait for all replicas, do not compress, and place keys
as Java's producer does. Both consumers check the CRCs. Input comes from a file and output goes to a pipe. A figure is the time of the command.

share: gregor consume --share with --number beside the same command without it. A figure is the time of the command and the broker.

The sides take turns, and each figure is the median of the rounds. A run fails if a consumer prints more or less than was sent.
"""

import argparse
import base64
import math
import os
import random
import statistics
import subprocess
import tempfile
from pathlib import Path

import localgregor

# Each workload has a number of lines, the bytes of a value, and whether the lines have keys.
LINES = [
    (1, 100, False),
    (10_000, 100, False),
    (2_000_000, 20, False),
    (1_000_000, 100, False),
    (1_000_000, 100, True),
    (10_000, 1000, True),
    (200_000, 1000, False),
    (200_000, 1000, True),
    (10_000, 20_000, False),
]
JOBS = [(100_000, 20, False), (100_000, 220, False), (100_000, 1000, False), (5000, 220, False)]

KCAT_PRODUCER = ["-X", "enable.idempotence=true", "-X", "partitioner=murmur2_random", "-X", "linger.ms=10"]
# With the default backoff, kcat sleeps for a second whenever its queue is full.
KCAT_CONSUMER = ["-X", "check.crcs=true", "-X", "fetch.wait.max.ms=200", "-X", "queued.min.messages=1000000"]


def write_lines(path: Path, count: int, size: int, keyed: bool) -> None:
    draw = random.Random(count + size)
    values = [base64.b64encode(draw.randbytes(size))[:size] for _ in range(min(count, 1000))]
    with path.open("wb") as file:
        for i in range(count):
            file.write((b"key-%d:" % i if keyed else b"") + values[i % len(values)] + b"\n")


def measure(command: list[str], source: Path | str = os.devnull, prints: int = 0) -> float:
    """Returns the CPU time of a command, which must succeed and print so many bytes."""
    with open(source, "rb") as stdin, tempfile.TemporaryFile() as errors:
        process = subprocess.Popen(command, stdin=stdin, stdout=subprocess.PIPE, stderr=errors, bufsize=0)
        printed, buffer = 0, bytearray(1 << 20)
        while n := process.stdout.readinto(buffer):
            printed += n
        process.stdout.close()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode != 0 or printed != prints:
            errors.seek(0)
            raise SystemExit(f"{command}: status {process.returncode}, {printed} of {prints} bytes\n{errors.read().decode()}")
    return usage.ru_utime + usage.ru_stime


class Broker:
    def __init__(self, node: localgregor.Node) -> None:
        self.address, self.pid = node.address, node.pid

    def command(self, *words: str) -> list[str]:
        return [localgregor.GREGOR, *words, "-b", self.address]

    def run(self, *words: str) -> None:
        subprocess.run(self.command(*words), capture_output=True, check=True)


def report(name: str, workload: tuple[int, int, bool], rounds: list[tuple[float, float]], peer: str) -> None:
    count, size, keyed = workload
    ours, theirs = (statistics.median(times[side] for times in rounds) * 1000 for side in (0, 1))
    lines = f"{count:>9,} x {size:>6,} bytes {'with keys' if keyed else '':9}"
    print(f"{name:9} {lines} {ours:7.1f} ms   {peer} {theirs:7.1f} ms   {ours / theirs:4.2f} times", flush=True)


def compare_lines(broker: Broker, file: Path, workload: tuple[int, int, bool], args: argparse.Namespace) -> None:
    keys, layout = (["-K", ":"], r"%k:%s\n") if workload[2] else ([], r"%s\n")
    size = file.stat().st_size
    kcat = ["kcat", "-q", "-b", broker.address]
    produced, consumed = [], []
    for turn in range(args.rounds):
        mine, other = (f"{side}-{workload[0]}-{workload[1]}-{workload[2]}-{turn}" for side in ("gregor", "kcat"))
        for topic in (mine, other):
            broker.run("topic", "create", topic, "--partitions", str(args.partitions))
        ours = measure(broker.command("produce", mine, *keys), file)
        produced.append((ours, measure([*kcat, "-P", "-t", other, *keys, *KCAT_PRODUCER], file)))
        # Both consumers read the same batches.
        ours = measure(broker.command("consume", mine, "-F", layout), prints=size)
        consumed.append((ours, measure([*kcat, "-C", "-e", "-t", mine, "-f", layout, *KCAT_CONSUMER], prints=size)))
        broker.run("topic", "delete", mine, other, "--force")
    report("produce", workload, produced, "kcat")
    report("consume", workload, consumed, "kcat")


def compare_share(broker: Broker, file: Path, workload: tuple[int, int, bool], args: argparse.Namespace) -> None:
    topic = f"jobs-{workload[0]}-{workload[1]}"
    broker.run("topic", "create", topic, "--partitions", str(args.partitions))
    measure(broker.command("produce", topic), file)

    def take(group: str, *flags: str) -> float:
        before = localgregor.cpu_seconds(broker.pid)
        own = measure(broker.command("consume", topic, "--share", "--group", f"{topic}-{group}", *flags), prints=file.stat().st_size)
        return own + localgregor.cpu_seconds(broker.pid) - before

    take("first")  # The first group creates the topics of the coordinators.
    rounds = [(take(f"limited-{turn}", "--number", str(workload[0])), take(f"unlimited-{turn}")) for turn in range(args.rounds)]
    report("--share -n", workload, rounds, "without -n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=["lines", "share"])
    parser.add_argument("--size", type=int, action="append", help="run only the workloads with values of so many bytes; may be repeated")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the numbers of lines")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--partitions", type=int, default=1)
    args = parser.parse_args()

    settings = "log.segment.delete.delay.ms=0", "offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"
    with tempfile.TemporaryDirectory() as directory, localgregor.running(*settings) as node:
        file = Path(directory, "lines")
        for name, workloads, compare in (("lines", LINES, compare_lines), ("share", JOBS, compare_share)):
            for count, size, keyed in workloads if args.only in (None, name) else []:
                if not args.size or size in args.size:
                    workload = math.ceil(count * args.scale), size, keyed
                    write_lines(file, *workload)
                    compare(Broker(node), file, workload, args)


main()
