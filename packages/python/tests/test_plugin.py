# SPDX-License-Identifier: Apache-2.0
import pytest

ONLY_OUR_PLUGIN = ("-p", "no:asyncio", "-p", "no:xdist", "--strict-markers")


def test_other_tests_start_nothing(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GREGOR", "/missing")
    pytester.makepyfile("""
        import pytest, threading

        @pytest.fixture
        def gregor():
            return "Samsa"

        def test_passes(gregor):
            assert (gregor, threading.active_count()) == ("Samsa", 1)

        def test_fails(gregor):
            assert False
    """)
    result = pytester.runpytest_subprocess(*ONLY_OUR_PLUGIN)
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.no_fnmatch_line("*Gregor at*")


def test_fixtures_markers_and_reports(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import os, pytest

        pytestmark = pytest.mark.gregor(seed=1, registry=True)

        @pytest.mark.gregor(seed=2)
        def test_the_closest_marker_wins(gregor):
            assert gregor.seed == 2 and gregor.registry_url

        @pytest.mark.parametrize("offset", [0, 1])
        def test_the_session_shares_a_broker(gregor_session, offset):
            assert gregor_session.produce("of-the-session", "7").offset == offset

        @pytest.fixture
        def application(gregor_session):
            raise KeyError

        def test_a_failed_setup_has_the_report(application):
            pass

        def test_a_crash_is_an_error(gregor):
            os.kill(gregor.pid, 9)
    """)
    result = pytester.runpytest_subprocess(*ONLY_OUR_PLUGIN)
    result.assert_outcomes(passed=4, errors=2)
    result.stdout.fnmatch_lines(["*Gregor at 127.0.0.1*", "*of-the-session*", "*has ended with status -9*"])
