# SPDX-License-Identifier: Apache-2.0
"""Writes the wheel: for pip with a program that Go builds here (PEP 517), and for release/packages with a given one.

python backend.py SYSTEM/PROCESSOR PROGRAM NOTICES FOLDER
"""

from __future__ import annotations  # An older Python gets as far as pip's message about the version that it needs.

import base64
import hashlib
import os
import platform
import re
import shutil
import stat
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parent.parent

# The program is static, so one wheel serves both glibc and musl. Go's programs need macOS 12.
PLATFORMS = {
    "linux/amd64": "manylinux2014_x86_64.musllinux_1_1_x86_64",
    "linux/arm64": "manylinux2014_aarch64.musllinux_1_1_aarch64",
    "darwin/amd64": "macosx_12_0_x86_64",
    "darwin/arm64": "macosx_12_0_arm64",
    "windows/amd64": "win_amd64",
    "windows/arm64": "win_arm64",
}

METADATA = """\
Metadata-Version: 2.1
Name: gregor-kafka
Version: {version}
Summary: A real Kafka broker for each test, with fault injection and without Docker
License: Apache-2.0
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
Requires-Python: >=3.15
"""

ENTRY_POINTS = """\
[console_scripts]
gregor = gregor_kafka.__main__:main

[pytest11]
gregor_kafka = gregor_kafka.pytest_plugin
"""


class UnsupportedOperation(Exception):  # noqa: N818 (PEP 517 prescribes the name)
    """Tells a front end to build the wheel directly."""


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("gregor-kafka has no source distribution, because it needs the whole repository: build a wheel")


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: str | None = None) -> str:
    machine = platform.machine().lower()
    system, processor = platform.system().lower(), {"x86_64": "amd64", "aarch64": "arm64"}.get(machine, machine)
    target = f"{system}/{processor}"
    if target not in PLATFORMS:
        raise SystemExit(f"gregor-kafka supports {', '.join(PLATFORMS)}, and this is {target}")
    if not (REPOSITORY / "cmd" / "gregor").is_dir():
        raise SystemExit(f"gregor-kafka is built inside a clone of Gregor's repository, and {REPOSITORY} is not one")
    if not shutil.which("go"):
        raise SystemExit("building gregor-kafka needs Go on the PATH: install Go, or install a wheel that release/packages has built")

    with tempfile.TemporaryDirectory() as folder:
        program = Path(folder, "gregor")
        build = ["go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s", "-o", str(program), "./cmd/gregor"]
        subprocess.run(build, cwd=REPOSITORY, env={**os.environ, "CGO_ENABLED": "0", "GOOS": system, "GOARCH": processor}, check=True)
        return write_wheel(target, program, None, Path(wheel_directory))


def version() -> str:
    """Returns what release/version prints. pip must not need bash for it."""
    versions: list[str] = re.findall(r"^## (\d+\.\d+\.\d+)", (REPOSITORY / "CHANGELOG.md").read_text("utf-8"), re.MULTILINE)
    return versions[0]


def write_wheel(target: str, program: Path, notices: Path | None, folder: Path) -> str:
    """Returns the name of the wheel. The same inputs give the same bytes."""
    name = f"gregor_kafka-{version()}"
    info = f"{name}.dist-info"
    executable = "gregor_kafka/bin/gregor" + (".exe" if target.startswith("windows/") else "")
    tags = "".join(f"Tag: py3-none-{tag}\n" for tag in PLATFORMS[target].split("."))

    sources = sorted(file for file in (HERE / "src" / "gregor_kafka").iterdir() if file.suffix in (".py", ".typed"))
    files = {f"gregor_kafka/{source.name}": source.read_bytes() for source in sources}
    files[executable] = program.read_bytes()
    files[f"{info}/LICENSE"] = (REPOSITORY / "LICENSE").read_bytes()
    if notices:
        files[f"{info}/THIRD-PARTY-NOTICES"] = notices.read_bytes()
    files[f"{info}/METADATA"] = METADATA.format(version=version()).encode()
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: gregor\nRoot-Is-Purelib: false\n{tags}".encode()
    files[f"{info}/entry_points.txt"] = ENTRY_POINTS.encode()
    record = "".join(f"{path},sha256={digest(content)},{len(content)}\n" for path, content in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()

    wheel = f"{name}-py3-none-{PLATFORMS[target]}.whl"
    with zipfile.ZipFile(folder / wheel, "w") as archive:
        for path, content in files.items():
            entry = zipfile.ZipInfo(path)
            entry.external_attr = (stat.S_IFREG | (0o755 if path == executable else 0o644)) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel


def digest(content: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")


if __name__ == "__main__":
    write_wheel(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]), Path(sys.argv[4]))
