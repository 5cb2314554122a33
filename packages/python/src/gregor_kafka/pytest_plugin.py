# SPDX-License-Identifier: Apache-2.0
"""The fixtures. pytest loads this module for every run, so it does nothing for a test that has no broker."""

import contextlib
from collections.abc import Generator, Iterator

import pytest

from ._broker import Gregor
from ._process import GregorError


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "gregor(**options): the options of the fixture gregor, such as nodes=3")


@pytest.fixture
def gregor(request: pytest.FixtureRequest) -> Iterator[Gregor]:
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


def pytest_runtest_setup(item: pytest.Item) -> None:
    """Refuses a marker that would have no effect."""
    fixtures = getattr(item, "fixturenames", ())
    if "gregor_session" in fixtures and "gregor" not in fixtures and any(marker.kwargs for marker in item.iter_markers("gregor")):
        pytest.fail(
            "the marker gregor cannot set the options of gregor_session, which all tests share. Use the fixture gregor, "
            "or write a fixture with scope='session' that yields from a block such as: with Gregor(nodes=3) as broker",
            pytrace=False,
        )


def _open_brokers(item: pytest.Item) -> list[Gregor]:
    """Returns the brokers that a test has from fixtures, be they ours or the user's."""
    # isinstance would ask each value for its __class__, which evaluates a lazy object of the user.
    brokers = [value for value in (getattr(item, "funcargs", None) or {}).values() if issubclass(type(value), Gregor)]
    return [broker for broker in dict.fromkeys(brokers) if not broker._process.closed]


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item: pytest.Item) -> None:
    """Checks the faults of a shared broker. The test's fixtures have ended by now, so a fault may hit an application's shutdown."""
    __tracebackhide__ = True
    for broker in _open_brokers(item):
        broker.check_faults()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Adds the brokers' reports to a failure. The faults of a test that has failed or was skipped need not hit."""
    report = yield
    for broker in [] if report.passed else _open_brokers(item):
        if report.failed and report.when != "teardown":
            report.sections.append((f"Gregor at {broker.bootstrap_servers}", broker.report()))
        with contextlib.suppress(GregorError):  # The end of the test reports a crash.
            broker.check_faults()
    return report
