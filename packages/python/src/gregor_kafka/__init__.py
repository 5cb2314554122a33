# SPDX-License-Identifier: Apache-2.0
"""A real Kafka broker for each test, with fault injection. With pytest, use the fixture ``gregor``."""

from ._broker import AsyncGregor, Gregor
from ._process import GregorError, UnusedFaultError
from ._values import GroupOffset, NewRecord, Position, Record, User

__all__ = ["AsyncGregor", "Gregor", "GregorError", "GroupOffset", "NewRecord", "Position", "Record", "UnusedFaultError", "User"]
