const MIN_MEASURED_BODY = 16 << 10; // bytes; the duration of a smaller request does not reflect the link's speed

/**
 * Estimates the extra time that a large value needs on a slow link. A write must have arrived completely by its
 * deadline. A later deadline also delays the failover after an unknown outcome, so the client extends it only by what
 * it has measured.
 */
export class UploadTimer {
  #perByte = 0;

  /** Records an attempt. A failure may have ended the upload early, so it can only raise the estimate. */
  record(size: number, ms: number, succeeded: boolean): void {
    if (size >= MIN_MEASURED_BODY) this.#perByte = Math.max(ms / size, succeeded ? 0 : this.#perByte);
  }

  /** Returns the milliseconds to allow for a body of `size` bytes, up to `limit`. */
  allowance(size: number, limit: number): number {
    return Math.max(Math.min(2 * this.#perByte * size, limit), 0);
  }
}
