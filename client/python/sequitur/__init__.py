"""A client of Sequitur, for any number of threads.

    with sequitur.Store(["127.0.0.1:8081"]) as store:
        store.put("greeting", "hello")
        print(store.get("greeting"))

Calls of one session see what it has written and read before. The client learns the other nodes
from those that it is given, and fails over. It repeats a write under one id, so the store makes
the write once.

Reading order:

    _store.py    Store: a method for each request
    _change.py   Change and Result, of a write of several keys
    _lease.py    Lease, and its renewal
    _errors.py   an exception for each code
    _session.py  the tokens of a session
    _token.py    dropping tokens that others cover
    _compact.py  having a node merge the rest
    _request.py  requests and answers
    _call.py     which failure leads to another node, and which to an exception
    _once.py     which attempts of a write have its id, and for how long it is repeated
    _nodes.py    which node is asked first; how members are learned
    _http.py     one HTTP request; connections that rest
    _watch.py    Watch: the event stream, and going on at another node
    _entry.py    Entry, and how keys are written
"""

from ._change import Change, Result
from ._entry import Entry
from ._errors import Denied, Error, Invalid, NotMet, OutcomeUnknown, TookEffect, Unavailable
from ._lease import Lease
from ._store import DELETE, Store
from ._watch import Step, Watch

__all__ = [
    "DELETE", "Change", "Denied", "Entry", "Error", "Invalid", "Lease", "NotMet", "OutcomeUnknown",
    "Result", "Step", "Store", "TookEffect", "Unavailable", "Watch",
]
