"""Merging a session's tokens on a node.

Pruning keeps the session of a small cluster far below the limits here. In a large cluster both the
number and the size of the remaining tokens grow, and a node has to merge them, because only nodes
can compute a MAC.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace

from ._escape import path_of
from ._http import NETWORK_ERRORS, until
from ._nodes import Node, Nodes
from ._request import Reply, Request, read_reply
from ._session import Session
from ._token import TOKEN_HEADER

MAX_HEADER = 4096  # bytes of tokens in a request header: half of nginx's default limit for a line
MAX_IDLE = 1024  # in a session with no call in flight: they fit a response header or cookies
COMPACT_TIMEOUT = 2.0
MERGE_SUFFIX = ".sequitur-merge"


def count_fitting(tokens: list[str], limit: int) -> int:
    """Return how many leading tokens fit into a list of at most limit bytes."""
    for i, token in enumerate(tokens):
        if len(token) > limit:
            return i
        limit -= len(token) + 1
    return len(tokens)


def exceeds(tokens: list[str], limit: int) -> bool:
    """Report whether a list of tokens is longer than limit, and merging could shorten it."""
    return len(tokens) > 1 and count_fitting(tokens, limit) < len(tokens)


def fold(tokens: list[str], limit: int, read: Callable[[list[str]], Reply]) -> list[str] | Reply:
    """Shorten a list of tokens to limit bytes, or to one token, by a read with each batch of them.

    The result covers all of tokens. If a read fails, return its response instead.
    """
    while exceeds(tokens, limit):
        batch = max(2, count_fitting(tokens, MAX_HEADER))
        reply = read(tokens[:batch])
        if reply.code and "doesExist" not in reply.fields:
            return reply
        if not (merged := reply.fields.get("causal-metadata")):
            return Reply("unavailable", "the response has no causal-metadata")
        tokens = [*tokens[batch:], merged]
    return tokens


def merger(nodes: Nodes, node: Node, scope: str, timeout: float) -> Callable[[list[str]], Reply]:
    """Return a read for fold that adds no dependency, because its key does not exist.

    It needs permission to read scope, which is a key or a prefix. All reads share the timeout.
    """
    path, wait_check = path_of(scope + MERGE_SUFFIX), until(time.monotonic() + timeout)

    def read(tokens: list[str]) -> Reply:
        headers = {TOKEN_HEADER: ",".join(tokens)}
        try:
            with nodes.send(node, "GET", path, headers, None, timeout, wait_check) as response:
                return read_reply(response, writes=False)
        except NETWORK_ERRORS as error:
            return Reply("unavailable", str(error), cause=error.__cause__ or error)

    return read


def compact(nodes: Nodes, node: Node, session: Session, scope: str, limit: int, timeout: float) -> None:
    """Ask a node to merge the session's tokens if they exceed limit. On failure the session is unchanged."""
    tokens = session.texts(nodes.cluster_prefix)
    if exceeds(tokens, limit) and timeout > 0:
        merged = fold(tokens, limit, merger(nodes, node, scope, timeout))
        if isinstance(merged, list):
            session.replace(tokens, *merged)


def with_tokens(write: Request, tokens: list[str]) -> Request:
    """Return a copy of a write with tokens in its body. Unlike fold, this needs no read permission."""
    rest = b"," + write.body[1:] if write.body else b"}"
    return replace(write, body=b'{"causal-metadata":"%s"%s' % (",".join(tokens).encode(), rest))
