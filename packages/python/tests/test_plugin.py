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

        @pytest.mark.gregor(seed=1, registry=True)
        class TestMarked:
            @pytest.mark.gregor(seed=2)
            def test_the_closest_marker_wins(self, gregor):
                assert gregor.seed == 2 and gregor.registry_url

            def test_the_marker_cannot_apply(self, gregor_session):
                pass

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
    result.assert_outcomes(passed=4, errors=3)
    result.stdout.fnmatch_lines(
        ["*cannot set the options of gregor_session*", "*Gregor at 127.0.0.1*", "*of-the-session*", "*has ended with status -9*"]
    )


@pytest.mark.parametrize("fixture", ["gregor", "gregor_session"])
def test_an_unused_fault_is_an_error_of_its_own_test(pytester: pytest.Pytester, fixture: str) -> None:
    pytester.makepyfile(f"""
        import pytest, socket

        @pytest.fixture
        def broker({fixture}):
            return {fixture}

        @pytest.fixture
        def application(broker):
            yield
            with socket.create_connection(broker.bootstrap_servers.split(":")) as connection:
                connection.sendall(bytes.fromhex("0000000a00120000000000010000"))
                assert connection.recv(1) == b""

        def test_unused(broker):
            broker.lose_request("EndTxn")

        def test_cleared(broker):
            broker.lose_request("EndTxn")
            broker.clear_faults()

        def test_failed(broker):
            broker.lose_request("EndTxn")
            assert False

        def test_skipped(broker):
            broker.lose_request("EndTxn")
            pytest.skip()

        def test_hits_the_shutdown(broker, application):
            broker.lose_request("ApiVersions")
    """)
    result = pytester.runpytest_subprocess(*ONLY_OUR_PLUGIN)
    result.assert_outcomes(passed=3, failed=1, skipped=1, errors=1)
    result.stdout.fnmatch_lines(["*ERROR at teardown of test_unused*", "*hit no request*EndTxn*"])
