import type { Clock } from '../../../core/clock.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { explainNotHttp } from './fetch.ts';

/** How long a server must have owed a response before an aborted request counts against it, in milliseconds. */
const PATIENCE_MS = 250;

/**
 * Failover between an engine's servers: requests stick to one server, and move to the next when it does not respond.
 */
export class Endpoints {
  readonly #urls: readonly string[];
  /** The controllers behind {@link Endpoints.unresponsiveSignal}, by URL. */
  readonly #controllers = new Map<string, AbortController>();
  readonly #now: () => number;
  readonly #patienceMs: number;
  #current = 0;
  /** When the current server counts as silent, unless it responds to any request before then. */
  #silentAt = Infinity;

  /** @param timing - without it, every aborted request counts against its server */
  constructor(urls: readonly string[], timing?: { readonly clock: Clock; readonly callTimeoutMs: number }) {
    this.#urls = urls;
    this.#now = () => timing?.clock.now() ?? 0;
    this.#patienceMs = Math.min(PATIENCE_MS, (timing?.callTimeoutMs ?? 0) / 2);
  }

  /**
   * Sends a request to the current server, and fails over if it is unavailable.
   *
   * @param isRepeatable - whether the request may be resent even if an earlier attempt took effect
   * @param signal - aborts when the call is cancelled or times out
   * @param holdMs - how long a healthy server may hold back its response, as for a blocking query
   */
  async send<Result>(
    isRepeatable: boolean,
    signal: AbortSignal,
    attempt: (url: string) => Promise<Result>,
    holdMs = 0,
  ): Promise<Result> {
    for (let remaining = this.#urls.length - 1; ; remaining--) {
      const index = this.#current;
      const dueAt = this.#now() + holdMs + this.#patienceMs;
      this.#silentAt = Math.min(this.#silentAt, dueAt);
      try {
        const result = await attempt(this.#urls[index]!);
        if (index === this.#current) this.#silentAt = Infinity;
        return result;
      } catch (error) {
        const isUnavailable = isQuorateError(error, 'unavailable');
        // A caller with a short timeout never sees a frozen server fail, so an abort counts once a response is overdue.
        const isSilent =
          signal.aborted && this.#now() >= Math.min(dueAt, index === this.#current ? this.#silentAt : dueAt);
        if (index === this.#current) {
          if (isUnavailable || isSilent) this.#current = (index + 1) % this.#urls.length;
          if (isUnavailable || isSilent || !signal.aborted) this.#silentAt = Infinity;
        }
        if (isSilent && isQuorateError(signal.reason, 'timeout')) this.#markUnresponsive(this.#urls[index]!);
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
    return this.#controllers.getOrInsertComputed(url, () => new AbortController()).signal;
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
