import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { explainNotHttp } from './fetch.js';

/** The servers of an engine: requests go to the one that answered last, and to the next when it does not. */
export class Endpoints {
  readonly #urls: readonly string[];
  /** By URL: see {@link Endpoints.untilSilent}. */
  readonly #silences = new Map<string, AbortController>();
  #current = 0;

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  /**
   * Asks a server, and the next ones if it is unavailable.
   *
   * @param isRepeatable - whether a request may be sent again though the first one may have had an effect
   * @param signal - aborts when the caller has given up
   */
  async ask<Result>(
    isRepeatable: boolean,
    signal: AbortSignal,
    attempt: (url: string) => Promise<Result>,
  ): Promise<Result> {
    for (let left = this.#urls.length - 1; ; left--) {
      const asked = this.#current;
      try {
        return await attempt(this.#urls[asked]!);
      } catch (error) {
        const isUnavailable = isQuorateError(error, 'unavailable');
        // A server that lets people wait until they give up is passed over, too.
        if ((isUnavailable || signal.aborted) && asked === this.#current)
          this.#current = (asked + 1) % this.#urls.length;
        if (isQuorateError(signal.reason, 'timeout')) this.#fellSilent(this.#urls[asked]!);
        const mayRepeat = isUnavailable && (isRepeatable || error.outcome === 'failed');
        if (!mayRepeat || left === 0 || signal.aborted) throw explainNotHttp(this.#urls[asked]!, error);
      }
    }
  }

  /**
   * Aborts when a server has not answered a request in time, and there are others: for what waits there for changes, and cannot tell a
   * frozen server from a quiet one.
   */
  untilSilent(url: string): AbortSignal {
    const silence = this.#silences.get(url) ?? new AbortController();
    this.#silences.set(url, silence);
    return silence.signal;
  }

  #fellSilent(url: string): void {
    if (this.#urls.length === 1) return;
    const silence = this.#silences.get(url);
    this.#silences.delete(url);
    silence?.abort(new QuorateError('unavailable', `${url} is treated as down, since another request to it timed out`));
  }
}
