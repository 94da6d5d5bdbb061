"""The extra time that a large value needs on a slow link.

A write must have arrived completely by its deadline. A later deadline also delays the failover after
an unknown outcome, so the client extends it only by what it has measured.
"""

MIN_MEASURED_BODY = 16 << 10  # bytes; the duration of a smaller request does not reflect the link's speed


class UploadTimer:
    def __init__(self) -> None:
        self._per_byte = 0.0

    def record(self, size: int, seconds: float, succeeded: bool) -> None:
        """Record an attempt. A failure may have ended the upload early, so it can only raise the estimate."""
        if size >= MIN_MEASURED_BODY:
            self._per_byte = max(seconds / size, 0 if succeeded else self._per_byte)

    def allowance(self, size: int, limit: float) -> float:
        """Return the seconds to allow for a body of size bytes, up to limit."""
        return max(min(2 * self._per_byte * size, limit), 0)
