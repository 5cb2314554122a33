# SPDX-License-Identifier: Apache-2.0
"""A real Kafka broker for each test, with fault injection. With pytest, use the fixture ``gregor``."""

from ._broker import AsyncGregor, Gregor
from ._process import GregorError
from ._values import NewRecord, Position, Record, User

__all__ = ["AsyncGregor", "Gregor", "GregorError", "NewRecord", "Position", "Record", "User"]
