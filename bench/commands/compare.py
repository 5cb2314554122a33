# SPDX-License-Identifier: Apache-2.0
"""Compares the CPU time of Gregor's commands with that of a peer, against one broker that this program starts.

lines: gregor produce and consume beside kcat. Both producers are idempotent, wait for all replicas, do not compress, and place keys
as Java's producer does. Both consumers check the CRCs. Input comes from a file and output goes to a pipe. A figure is the time of the command.

share: gregor consume --share with --number beside the same command without it. A figure is the time of the command and the broker.

The sides take turns, and each figure is the median of the rounds. A run fails if a consumer prints more or less than was sent.
"""

import argparse
import base64
import ctypes
import os
import random
import socket
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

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
    def __init__(self, program: str, directory: Path) -> None:
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = "127.0.0.1:%d" % free.getsockname()[1]
        self.program = program
        settings = [
            f"listeners=PLAINTEXT://{self.address}",
            f"log.dirs={directory}",
            "gregor.http.listener=none",
            "log.segment.delete.delay.ms=0",
            "offsets.topic.num.partitions=1",
            "share.coordinator.state.topic.num.partitions=1",
        ]
        self.process = subprocess.Popen([program, "server", *(f"-o{s}" for s in settings)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def await_start(self) -> None:
        while subprocess.run(self.command("topic", "list"), capture_output=True).returncode != 0:
            if self.process.poll() is not None:
                raise SystemExit("the broker has not started")
            time.sleep(0.1)

    def command(self, *words: str) -> list[str]:
        return [self.program, *words, "-b", self.address]

    def run(self, *words: str) -> None:
        subprocess.run(self.command(*words), capture_output=True, check=True)

    def cpu_seconds(self) -> float:
        clock = ctypes.c_int()
        ctypes.CDLL(None).clock_getcpuclockid(self.process.pid, ctypes.byref(clock))
        return time.clock_gettime(clock.value)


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
        before = broker.cpu_seconds()
        own = measure(broker.command("consume", topic, "--share", "--group", f"{topic}-{group}", *flags), prints=file.stat().st_size)
        return own + broker.cpu_seconds() - before

    take("first")  # The first group creates the topics of the coordinators.
    rounds = [(take(f"limited-{turn}", "--number", str(workload[0])), take(f"unlimited-{turn}")) for turn in range(args.rounds)]
    report("--share -n", workload, rounds, "without -n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("gregor", help="the program to measure")
    parser.add_argument("--only", choices=["lines", "share"])
    parser.add_argument("--size", type=int, action="append", help="run only the workloads with values of so many bytes; may be repeated")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--partitions", type=int, default=1)
    args = parser.parse_args()

    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "lines")
        broker = Broker(args.gregor, Path(directory, "data"))
        try:
            broker.await_start()
            for name, workloads, compare in (("lines", LINES, compare_lines), ("share", JOBS, compare_share)):
                for workload in workloads if args.only in (None, name) else []:
                    if not args.size or workload[1] in args.size:
                        write_lines(file, *workload)
                        compare(broker, file, workload, args)
        finally:
            broker.process.terminate()
            broker.process.wait()


main()
