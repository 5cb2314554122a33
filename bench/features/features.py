# SPDX-License-Identifier: Apache-2.0
"""Compares the CPU time of features with that of their peers, or of a simpler case. bench/features/run starts it.

A figure is the time of all processes that take part, including the broker, and the median of ROUNDS rounds. The two sides take turns.
Only the web server behind http-sink is not counted. Records are orders in JSON of about 230 bytes with a key, in four partitions.
The packages for tests get values of 100 bytes instead, and their peers are connected before the measurement where they allow it.
After each round, and outside of the measurement, the topics that both sides have written are read back.
RECORDS is the usual size, and a multiple of 1,000.
"""

import contextlib
import functools
import http.client
import http.server
import itertools
import json
import multiprocessing
import os
import random
import resource
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from confluent_kafka import Consumer, TopicPartition

import localgregor

FOLDER = Path(sys.argv[1])
ROUNDS, RECORDS = int(os.environ.get("ROUNDS", "3")), int(os.environ.get("RECORDS", "10000"))
CALLS, PARTITIONS, BATCH = RECORDS // 200, 4, 500
SERVICES = "registry", "gateway", "connect", "console"
V2_JSON = "application/vnd.kafka.json.v2+json"
Work = Callable[[], object]
names = (f"t{n}" for n in itertools.count())
checks: list[Work] = []  # They verify the results of the current round.


def cpu_seconds(pids: list[int]) -> float:
    """Returns the time of this process, of its children that have ended, and of the given running processes."""
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + ended.ru_utime + ended.ru_stime + sum(map(localgregor.cpu_seconds, pids))


def compare(name: str, peer: str, usual: int, pids: list[int], prepare: Callable[[int], tuple[Work, Work]]) -> None:
    """Prints a row. For a number of records, prepare returns the work of the feature and that of its peer."""
    cells = []
    for count in (usual, 10 * usual):
        samples: tuple[list[float], list[float]] = [], []
        for _ in range(ROUNDS):
            for work, times in zip(prepare(count), samples, strict=True):
                before = cpu_seconds(pids)
                work()
                times.append(cpu_seconds(pids) - before)
            while checks:
                checks.pop()()
        ours, theirs = map(statistics.median, samples)
        cells.append(f"{count:7} {ours * 1000:7.0f} {theirs * 1000:7.0f} {ours / theirs:6.2f}")
    print(f"{name:28} {peer:24} {'   '.join(cells)}", flush=True)


def wait_until(is_done: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    while not is_done():
        assert time.monotonic() < deadline, "the feature has not finished its work"
        time.sleep(0.1)


def shell(command: str) -> bytes:
    return subprocess.run(["bash", "-o", "pipefail", "-c", command], check=True, stdout=subprocess.PIPE, cwd=FOLDER).stdout


def prints_lines(command: str, count: int) -> Work:
    def work() -> None:
        assert int(shell(f"{command} | wc -l")) == count

    return work


def request(port: int, method: str, path: str, body: object = None, media_type: str = "application/json") -> bytes:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
        data = body if body is None or isinstance(body, bytes) else json.dumps(body)
        connection.request(method, path, data, {"Content-Type": media_type})
        response = connection.getresponse()
        content = response.read()
        assert response.status < 300, content
        return content


@functools.cache
def orders(count: int) -> list[tuple[str, str]]:
    """Returns keys and values, which it also writes to the file orders-COUNT."""
    draw = random.Random(1)
    records = []
    for n in range(count):
        order = {
            "id": n,
            "customer": f"customer-{draw.randrange(5000)}",
            "status": draw.choice(["new", "paid", "shipped"]),
            "total": draw.randrange(100_000) / 100,
            "address": {"city": draw.choice(["Prague", "Zürich", "New York"]), "street": f"{draw.randrange(200)} Castle Street"},
            "tags": draw.sample(["gift", "express", "fragile", "return"], 2),
            "note": f"Please leave parcel {draw.randbytes(16).hex()} at the door.",
        }
        records.append((f"order-{n}", json.dumps(order, separators=(",", ":"), ensure_ascii=False)))
    (FOLDER / f"orders-{count}").write_text("".join(f"{key}|{value}\n" for key, value in records), encoding="utf-8")
    return records


class Server:
    """A node with all services."""

    def __init__(self, node: localgregor.Node) -> None:
        self.registry, self.gateway, self.connect, self.http = (node.ports[name] for name in SERVICES)
        self.pids = [node.pid]
        self.address = node.address
        self.kcat = f"kcat -b {self.address} -X enable.idempotence=true -X partitioner=murmur2_random"
        self.kcat_read = f"kcat -b {self.address} -C -q -X fetch.wait.max.ms=10"
        self.sources: dict[int, str] = {}

    def gregor(self, arguments: str) -> str:
        return f"'{localgregor.GREGOR}' {arguments} --brokers {self.address}"

    def new_topic(self) -> str:
        topic = next(names)
        request(self.gateway, "POST", "/v3/clusters/-/topics", {"topic_name": topic, "partitions_count": PARTITIONS})
        return topic

    def target(self, count: int, is_created: bool = True) -> str:
        """Returns a new topic, which must have the values of so many orders at the end of the round."""
        topic = self.new_topic() if is_created else next(names)

        def check() -> None:
            # A value can begin with the id of its schema.
            found = [line[line.index(b"{") :].decode() for line in shell(f"{self.kcat_read} -e -t {topic}").splitlines()]
            assert sorted(found) == sorted(value for _, value in orders(count)), f"{topic} does not have the orders"

        checks.append(check)
        return topic

    def plain_produce(self, count: int) -> Work:
        orders(count)
        return functools.partial(shell, f"{self.kcat} -P -K '|' -t {self.target(count)} -l orders-{count}")

    def source(self, count: int) -> str:
        """Returns a topic with so many orders."""
        if count not in self.sources:
            orders(count)
            self.sources[count] = self.new_topic()
            shell(f"{self.kcat} -P -K '|' -t {self.sources[count]} -l orders-{count}")
        return self.sources[count]

    def kcat_json(self, count: int) -> Work:
        return prints_lines(f"{self.kcat_read} -J -t {self.source(count)} -c {count}", count)


def table(server: Server) -> None:
    import duckdb  # The other features run without it.

    def prepare(count: int) -> tuple[Work, Work]:
        topic, name = server.source(count), next(names)

        def rows() -> int:
            metadata = json.loads(request(server.connect, "GET", f"/iceberg/v1/namespaces/{name}/tables/{topic}"))["metadata"]
            return max((int(snapshot["summary"]["total-records"]) for snapshot in metadata.get("snapshots", [])), default=0)

        def has_all_rows() -> bool:
            with contextlib.suppress(AssertionError):
                return rows() == count
            return False

        def ours() -> None:
            options = f"--name {name} --set table.namespace={name} --set commit.interval.ms=1000 --url http://127.0.0.1:{server.connect}"
            shell(server.gregor(f"topic table {topic} {name} {options}"))
            wait_until(has_all_rows)
            request(server.connect, "DELETE", f"/connectors/{name}")

        def theirs() -> None:
            line = """{"partition":%p,"offset":%o,"timestamp":%T,"key":"%k","value":%s}\\n"""
            shell(f"{server.kcat_read} -t {topic} -c {count} -f '{line}' >rows.json")
            query = f"COPY (FROM read_ndjson('{FOLDER}/rows.json')) TO '{FOLDER}/rows.parquet' (COMPRESSION zstd)"
            assert duckdb.execute(query).fetchone() == (count,)

        return ours, theirs

    compare("topic table", "kcat and DuckDB", RECORDS, server.pids, prepare)


def copy(server: Server) -> None:
    def prepare(count: int) -> tuple[Work, Work]:
        topic = server.source(count)
        pipe = f"{server.kcat_read} -K '|' -t {topic} -c {count} | {server.kcat} -P -K '|' -t {server.target(count)}"
        target = server.target(count, is_created=False)
        return lambda: shell(server.gregor(f"topic copy {topic} {target} 2>/dev/null")), lambda: shell(pipe)

    compare("topic copy", "kcat into kcat", RECORDS, server.pids, prepare)


def consume_json(server: Server) -> None:
    def prepare(flag: str, count: int) -> tuple[Work, Work]:
        return prints_lines(server.gregor(f"consume {server.source(count)} {flag}"), count), server.kcat_json(count)

    for flag in ("--json", "--jsonl"):
        compare(f"consume {flag}", "kcat -J", RECORDS, server.pids, functools.partial(prepare, flag))


def json_schema(server: Server) -> None:
    text = {"type": "string", "maxLength": 200}
    fields = {
        "id": {"type": "integer", "minimum": 0},
        "customer": {"type": "string", "pattern": "^customer-[0-9]+$"},
        "status": {"enum": ["new", "paid", "shipped"]},
        "total": {"type": "number", "minimum": 0},
        "address": {"type": "object", "properties": {"city": text, "street": text}},
        "tags": {"type": "array", "items": text},
        "note": text,
    }
    schema = {"type": "object", "properties": fields, "required": list(fields), "additionalProperties": False}
    request(server.registry, "POST", "/subjects/orders/versions", {"schemaType": "JSON", "schema": json.dumps(schema)})

    def prepare(count: int) -> tuple[Work, Work]:
        options = f"-K '|' -f orders-{count} --value-schema orders --registry http://127.0.0.1:{server.registry}"
        command = server.gregor(f"produce {server.target(count)} {options} 2>/dev/null")
        return functools.partial(shell, command), server.plain_produce(count)

    compare("produce with JSON Schema", "kcat, without a check", RECORDS, server.pids, prepare)


def gateway_produce(server: Server) -> None:
    def batches(count: int) -> tuple[Work, Work]:
        topic = server.target(count)
        records = [f'{{"key":"{key}","value":{value}}}' for key, value in orders(count)]
        bodies = [f'{{"records":[{",".join(records[i : i + BATCH])}]}}'.encode() for i in range(0, count, BATCH)]

        def ours() -> None:
            for body in bodies:
                assert request(server.gateway, "POST", f"/topics/{topic}", body, V2_JSON).count(b'"error_code":null') == BATCH

        return ours, server.plain_produce(count)

    def stream(count: int) -> tuple[Work, Work]:
        lines = (f'{{"key":{{"type":"STRING","data":"{key}"}},"value":{{"type":"JSON","data":{value}}}}}\n' for key, value in orders(count))
        (FOLDER / "stream").write_text("".join(lines), encoding="utf-8")
        url = f"http://127.0.0.1:{server.gateway}/v3/clusters/-/topics/{server.target(count)}/records"
        curl = f"curl -sS --noproxy '*' -X POST -H Content-Type:application/json -H Transfer-Encoding:chunked -H Expect: -T stream {url}"
        return prints_lines(f"{curl} | grep -F '\"error_code\":200'", count), server.plain_produce(count)

    compare("gateway: produce, v2", "kcat", RECORDS, server.pids, batches)
    compare("gateway: produce, v3 stream", "kcat", RECORDS, server.pids, stream)


def gateway_consume(server: Server) -> None:
    def prepare(count: int) -> tuple[Work, Work]:
        group = f"/consumers/{next(names)}"
        instance = f"{group}/instances/one"
        partitions = [{"topic": server.source(count), "partition": p} for p in range(PARTITIONS)]

        def ours() -> None:
            request(server.gateway, "POST", group, {"name": "one", "format": "json", "auto.offset.reset": "earliest"})
            request(server.gateway, "POST", f"{instance}/assignments", {"partitions": partitions})
            received = 0
            while received < count:
                received += request(server.gateway, "GET", f"{instance}/records").count(b'"offset":')
            request(server.gateway, "DELETE", instance)
            assert received == count

        return ours, server.kcat_json(count)

    compare("gateway: consume, v2", "kcat -J", RECORDS, server.pids, prepare)


def http_sink(server: Server) -> None:
    context = multiprocessing.get_context("fork")
    received = context.Value("q")

    class Receiver(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self) -> None:
            # Counting comes before the response, so that the last batch of one side is not taken for the first of the other.
            received.value += self.rfile.read(int(self.headers["Content-Length"])).count(b"\n")
            self.wfile.write(b"HTTP/1.1 204 No Content\r\n\r\n")

    def prepare(count: int) -> tuple[Work, Work]:
        topic, name = server.source(count), next(names)
        settings = {"connector.class": "http-sink", "topics": topic, "http.url": f"http://127.0.0.1:{web.server_port}/"}
        settings |= {"key.converter": "StringConverter", "value.converter": "StringConverter", "batching.enabled": "true"}
        received.value = 0

        def check() -> None:
            assert received.value == 2 * count, f"the web server has got {received.value} records"

        def ours() -> None:
            request(server.connect, "PUT", f"/connectors/{name}/config", settings | {"batch.max.size": str(BATCH)})
            wait_until(lambda: received.value >= count)
            request(server.connect, "DELETE", f"/connectors/{name}")

        def theirs() -> None:
            consumer = Consumer({"bootstrap.servers": server.address, "group.id": name})
            consumer.assign([TopicPartition(topic, p, 0) for p in range(PARTITIONS)])
            for _ in range(count // BATCH):
                request(web.server_port, "POST", "/", b"".join(message.value() + b"\n" for message in consumer.consume(BATCH)))
            consumer.close()

        checks.append(check)
        return ours, theirs

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver) as web:
        process = context.Process(target=web.serve_forever, daemon=True)
        process.start()
        compare("http-sink", "Python with librdkafka", RECORDS, server.pids, prepare)
        process.kill()
        process.join()


def long_list(server: Server) -> None:
    def prepare(count: int) -> tuple[Work, Work]:
        def search(expression: str, matches: int) -> Work:
            return prints_lines(server.gregor(f"consume {server.source(count)} --filter '{expression}'"), matches)

        return search(f"value.id in {list(range(0, count, count // 1000))}", 1000), search("value.id == 7", 1)

    compare("filter with 1,000 values", "one comparison", RECORDS, server.pids, prepare)


def fill_queue(server: Server, settings: str, jobs: str, options: str = "") -> str:
    """Returns the name of a new queue and of its group. jobs is a file."""
    queue = next(names)
    for command in f"topic create {queue} -p 1 --queue {queue}", f"config set group:{queue} {settings}":
        shell(server.gregor(command) + " 2>/dev/null")
    shell(f"{server.kcat} -P -K '|' -t {queue} {options} -l {jobs}")
    return queue


def redrive(server: Server) -> None:
    def prepare(count: int) -> tuple[Work, Work]:
        orders(count)
        queue = fill_queue(server, "gregor.share.order=none", f"orders-{count}", "-H gregor.expires.at=1")
        shell(server.gregor(f"consume {queue} --share --group {queue}") + " 2>/dev/null")  # The expired jobs become dead letters.

        def ours() -> None:
            assert json.loads(shell(server.gregor(f"group redrive {queue} --execute --json")))["records"] == count

        return ours, prints_lines(server.gregor(f"consume dlq.{queue}"), count)

    compare("group redrive", "consume", RECORDS, server.pids, prepare)


def ordered_queue(server: Server) -> None:
    def prepare(options: str, count: int) -> tuple[Work, Work]:
        draw = random.Random(1)
        (FOLDER / "jobs").write_text("".join(f"{draw.randrange(200)}|{value}\n" for _, value in orders(count)), encoding="utf-8")
        queues = [fill_queue(server, f"gregor.share.order={order}", "jobs", options) for order in ("key", "none")]
        return tuple(prints_lines(server.gregor(f"consume {queue} --share --group {queue} -n {count}"), count) for queue in queues)

    for name, options in ("1 MB", ""), ("16 KB", "-X batch.size=16384"):
        compare(f"ordered queue, {name} batches", "unordered", RECORDS * 3 // 10, server.pids, functools.partial(prepare, options))


def many_partitions(server: Server) -> None:
    @functools.cache
    def topics(count: int) -> list[str]:
        orders(count)
        both = [next(names), next(names)]
        for topic, partitions in zip(both, (500, 12), strict=True):
            shell(server.gregor(f"topic create {topic} -p {partitions}") + " 2>/dev/null")
            shell(server.gregor(f"produce {topic} -K '|' -f orders-{count}") + " 2>/dev/null")
        return both

    def last(count: int) -> tuple[Work, Work]:
        return tuple(prints_lines(server.gregor(f"consume {topic} --last {count}"), count) for topic in topics(count))

    def exports(count: int) -> tuple[Work, Work]:
        def export(topic: str) -> None:
            assert request(server.http, "POST", "/console/api/records/export", {"topic": topic, "format": "jsonl"}).count(b"\n") == count

        return tuple(functools.partial(export, topic) for topic in topics(count))

    compare("--last, 500 partitions", "12 partitions", RECORDS, server.pids, last)
    compare("export, 500 partitions", "12 partitions", RECORDS, server.pids, exports)


def package(language: str, peer: str, command: list[str]) -> None:
    """The command prints the id of its broker's process. It then runs each line STEP TOPIC COUNT, and prints an empty line."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1) as child:
        pids = [child.pid, int(child.stdout.readline())]

        def step(name: str, topic: str, count: int) -> None:
            print(name, topic, count, file=child.stdin)
            assert child.stdout.readline() == "\n", f"the step {name} has failed"

        def prepare(name: str, count: int) -> tuple[Work, Work]:
            topic = next(names)
            step("create", topic, 0)
            if name == "records":
                step("client-produce-many", topic, count)
            else:
                checks.append(lambda: step("records", topic, 2 * count))
            return lambda: step(name, topic, count), lambda: step(f"client-{name}", topic, count)

        for name, usual in ("produce", CALLS), ("produce-many", RECORDS // 2), ("records", RECORDS // 2):
            compare(f"{language}: {name}", peer, usual, pids, functools.partial(prepare, name))


WITH_PEERS = table, copy, consume_json, json_schema, gateway_produce, gateway_consume, http_sink
WITH_SIMPLER_CASES = long_list, redrive, ordered_queue, many_partitions
ON_SERVER = {f.__name__.replace("_", "-"): f for f in WITH_PEERS + WITH_SIMPLER_CASES}
PACKAGES = {"java": ("kafka-clients", ["java", "Steps"]), "node": ("KafkaJS", ["node", str(Path(__file__).with_name("steps.js"))])}
chosen = sys.argv[2:] or [*ON_SERVER, *PACKAGES]
if not set(chosen) <= {*ON_SERVER, *PACKAGES}:
    sys.exit(f"The features are {', '.join([*ON_SERVER, *PACKAGES])}.")

print(f"{'feature':28} {'peer':24} {'   '.join(['records  CPU ms    peer  ratio'] * 2)}")
settings = "group.initial.rebalance.delay.ms=0", f"num.partitions={PARTITIONS}", "gregor.console.search.bytes.per.second=0"
with localgregor.running(*settings, services=SERVICES) as started:
    running = Server(started)
    for feature in filter(ON_SERVER.get, chosen):
        ON_SERVER[feature](running)
for feature in filter(PACKAGES.get, chosen):
    package(feature, *PACKAGES[feature])
