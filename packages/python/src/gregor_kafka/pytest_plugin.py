# SPDX-License-Identifier: Apache-2.0
"""The fixtures. pytest loads this module for every run, so it does nothing for a test that has no broker."""

from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING

import pytest

from ._broker import Gregor

if TYPE_CHECKING:
    from pluggy import Result  # The pluggy of an older pytest lacks the name.


def pytest_configure(config: "pytest.Config") -> None:
    config.addinivalue_line("markers", "gregor(**options): the options of the fixture gregor, such as nodes=3")


@pytest.fixture
def gregor(request: "pytest.FixtureRequest") -> Iterator[Gregor]:
    """A new Kafka broker for this test. The marker gregor sets its options, such as nodes=3."""
    markers = list(request.node.iter_markers("gregor"))
    if any(marker.args for marker in markers):
        raise TypeError("the marker gregor takes only keyword arguments, such as nodes=3")
    with Gregor(**{name: value for marker in reversed(markers) for name, value in marker.kwargs.items()}) as broker:
        yield broker


@pytest.fixture(scope="session")
def gregor_session() -> Iterator[Gregor]:
    """One Kafka broker for all tests, or for all tests of a worker of pytest-xdist."""
    with Gregor() as broker:
        yield broker


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, "Result[pytest.TestReport]", None]:
    """Adds the report of each broker that a failed test has from a fixture, be it ours or the user's."""
    outcome = yield
    if outcome.excinfo:
        return
    report = outcome.get_result()
    if report.failed and report.when != "teardown":
        # isinstance would ask each value for its __class__, which evaluates a lazy object of the user.
        brokers = [value for value in getattr(item, "funcargs", {}).values() if issubclass(type(value), Gregor)]
        report.sections.extend((f"Gregor at {broker.bootstrap_servers}", broker.report()) for broker in dict.fromkeys(brokers))
