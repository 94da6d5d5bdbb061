"""Leaving a node without a quorum in a shard that spans regions.

A call takes a detour only to a node that is known to have a quorum, and that has the writes of its session. A region
that is cut off together with its clients therefore waits for no other region, and a session whose writes only an
isolated node has stays there.
"""

from __future__ import annotations

import time

from ._escape import path_of
from ._http import NETWORK_ERRORS, until
from ._nodes import Node, Nodes
from ._request import read_reply
from ._token import TOKEN_HEADER

READ_TIMEOUT = 1.0  # seconds for the read that shows whether a node can serve a session


def can_serve(nodes: Nodes, node: Node, key: str, tokens: list[str], timeout: float) -> bool:
    """Report whether a node has a quorum for a key, and the writes that the tokens depend on."""
    headers, timeout = {TOKEN_HEADER: ",".join(tokens)} if tokens else {}, min(timeout, READ_TIMEOUT)
    in_time = until(time.monotonic() + timeout)
    try:
        with nodes.send(node, "GET", path_of(key), headers, None, timeout, in_time) as response:
            reply = read_reply(response, False)
    except NETWORK_ERRORS:
        return False
    return reply.succeeded and not reply.no_quorum
