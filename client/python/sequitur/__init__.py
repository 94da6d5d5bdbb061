"""A thread-safe client for Sequitur, a causally consistent key-value store.

    with sequitur.Store(["127.0.0.1:8081"]) as store:
        store.put("greeting", "hello")
        print(store.get("greeting"))

Each call observes everything that its session has written or read before. The client discovers the
other nodes from the given ones, and fails over between them. By default calls are strong: reads are
linearizable, and a write is retried with the same idempotency key, so the cluster applies it exactly once.
Store describes the alternative, which needs no quorum.

Reading order:

    _store.py        Store, the public API
    _consistency.py  the consistency setting
    _change.py       Change and Result, for transactions
    _listing.py      listings, and reads of several keys
    _transact.py     optimistic read-modify-write transactions
    _lease.py        Lease and its renewal
    _lease_queue.py  waiting for a lease in order of arrival
    _async.py        AsyncStore, for asyncio; _cancel.py aborts its calls
    middleware.py    carrying a session between HTTP services; _cookies.py keeps it in cookies
    _errors.py       an exception for each code
    _session.py      the tokens of a session
    _token.py        pruning redundant tokens
    _compact.py      merging the remaining tokens on a node
    _request.py      requests and decoded responses
    _call.py         retries and failover
    _policy.py       choosing nodes, abandoning requests and bounding retries, without IO
    _router.py       the clock and the waiting for that policy
    _idempotency.py  the attempts of a write, whether it may have been applied, and when retries stop
    _streams.py      generated idempotency keys
    _deadlines.py    their deadlines, in the time of the cluster
    _release.py      releasing their records
    _slot.py         the slot of a key
    _upload.py       the extra time that a large value needs on a slow link
    _nodes.py        discovery and probes
    _identity.py     which cluster the client belongs to, and when it follows a new one
    _http.py         a single HTTP request; the connection pool
    _watch.py        Watch: the event stream, and failover
    _watch_scope.py  its prefix or keys, and their positions
    _watch_stall.py  reporting its stalls
    _fork.py         state that a forked process must not share
    _entry.py        Entry, and decoding it from a response
    _extras.py       attributes of entries and results that are not fields
    _bytes.py        Bytes, and their JSON form
    _escape.py       escaping keys for URLs
    _json.py         encoding and decoding JSON
"""

from ._async import AsyncLease, AsyncStore, AsyncWatch
from ._bytes import Bytes
from ._change import Change, Result
from ._consistency import Consistency
from ._entry import Entry, Page
from ._errors import Denied, Error, Invalid, NotMet, OutcomeUnknown, TookEffect, Unavailable
from ._lease import Lease
from ._store import Store
from ._transact import DELETE
from ._watch import Step, Watch

__all__ = [
    "DELETE", "AsyncLease", "AsyncStore", "AsyncWatch", "Bytes", "Change", "Consistency", "Denied", "Entry", "Error",
    "Invalid", "Lease", "NotMet", "OutcomeUnknown", "Page", "Result", "Step", "Store", "TookEffect", "Unavailable",
    "Watch",
]
