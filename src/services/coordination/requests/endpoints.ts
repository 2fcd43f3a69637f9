import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { explainNotHttp } from './fetch.js';

/**
 * Failover between an engine's servers: requests stick to one server, and move to the next when it does not respond.
 */
export class Endpoints {
  readonly #urls: readonly string[];
  /** The controllers behind {@link Endpoints.unresponsiveSignal}, by URL. */
  readonly #controllers = new Map<string, AbortController>();
  #current = 0;

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  /**
   * Sends a request to the current server, and fails over if it is unavailable.
   *
   * @param isRepeatable - whether the request may be resent even if an earlier attempt took effect
   * @param signal - aborts when the call is cancelled or times out
   */
  async send<Result>(
    isRepeatable: boolean,
    signal: AbortSignal,
    attempt: (url: string) => Promise<Result>,
  ): Promise<Result> {
    for (let remaining = this.#urls.length - 1; ; remaining--) {
      const index = this.#current;
      try {
        return await attempt(this.#urls[index]!);
      } catch (error) {
        const isUnavailable = isQuorateError(error, 'unavailable');
        // If the caller aborted while waiting, this server may be frozen. So switch servers in that case too.
        if ((isUnavailable || signal.aborted) && index === this.#current)
          this.#current = (index + 1) % this.#urls.length;
        if (isQuorateError(signal.reason, 'timeout')) this.#markUnresponsive(this.#urls[index]!);
        const mayRepeat = isUnavailable && (isRepeatable || error.outcome === 'failed');
        if (!mayRepeat || remaining === 0 || signal.aborted) throw explainNotHttp(this.#urls[index]!, error);
      }
    }
  }

  /**
   * Returns a signal that aborts when a request to the server times out, if other servers exist. Watches need it, since
   * they cannot tell a frozen server from an idle one.
   */
  unresponsiveSignal(url: string): AbortSignal {
    const controller = this.#controllers.get(url) ?? new AbortController();
    this.#controllers.set(url, controller);
    return controller.signal;
  }

  #markUnresponsive(url: string): void {
    if (this.#urls.length === 1) return;
    const controller = this.#controllers.get(url);
    this.#controllers.delete(url);
    controller?.abort(
      new QuorateError('unavailable', `${url} is treated as down, since another request to it timed out`),
    );
  }
}
