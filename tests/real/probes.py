"""HTTP probes as an orchestrator sends them: without TLS or a proxy."""

import contextlib
import http.client

import harness


def http_status(address, path):
    """None if there is no response."""
    connection = http.client.HTTPConnection(address, timeout=harness.limit(5))
    with contextlib.closing(connection):
        try:
            connection.request("GET", path)
            return connection.getresponse().status
        except OSError:
            return None
