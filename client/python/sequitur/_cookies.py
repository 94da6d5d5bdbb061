"""Sessions in cookies, in the format that the nodes and the Go client use.

The name of a cookie derives from its token, so concurrent responses never overwrite each other's cookies. A response
adds the cookies of its own tokens, and deletes those of its request.
"""

from __future__ import annotations

import re
import zlib
from collections.abc import Iterator

NAME_PREFIX = "sequitur-"
NAME_SUFFIX_LEN = 11  # characters from the end of a token, which encode its MAC
MAX_VALUE = 4000  # bytes of a token in one cookie; the rest continues in further cookies
MAX_DELETED = 32  # tokens per response, so that its headers stay within nginx's default of 4 KiB

# Some servers join repeated Cookie headers with commas.
_COOKIE = re.compile(rf'(?:^|[;,])\s*({NAME_PREFIX}[\w.-]+)="?([\w-]+)"?(?=\s*(?:[;,]|$))', re.ASCII)


def request_tokens(header: str) -> list[str]:
    """Return the tokens in a Cookie header. Damaged cookies and those of the application are ignored."""
    cookies = dict(_COOKIE.findall(header))
    tokens = []
    for name, token in cookies.items():
        part = 1
        while len(token) == part * MAX_VALUE:
            token, part = token + cookies.get(f"{name}.{part}", ""), part + 1
        if name == _name_of(token):
            tokens.append(token)
    return tokens


def replace_tokens(tokens: list[str], sent: list[str], secure: bool) -> Iterator[str]:
    """Yield the Set-Cookie headers that replace the tokens sent with a request by tokens, which must cover them."""
    attributes = "; Path=/; HttpOnly; SameSite=Lax" + ("; Secure" if secure else "")
    for token in tokens:
        if token not in sent:
            yield from (f"{name}={value}{attributes}" for name, value in _parts(token))
    covered = [token for token in sent if token not in tokens]
    if len(covered) > MAX_DELETED:  # concurrent responses should delete different ones
        first = (zlib.crc32(",".join(tokens).encode()) >> 1) % len(covered)
        covered = (covered[first:] + covered[:first])[:MAX_DELETED]
    for token in covered:
        yield from (f"{name}=; Path=/; Max-Age=0" for name, _ in _parts(token))


def _name_of(token: str) -> str:
    return NAME_PREFIX + token[-NAME_SUFFIX_LEN:]


def _parts(token: str) -> Iterator[tuple[str, str]]:
    for part, at in enumerate(range(0, len(token), MAX_VALUE)):
        yield _name_of(token) + (f".{part}" if part else ""), token[at:at + MAX_VALUE]
