import type { Fetch } from '../../../src/entries/coordination/etcd.ts';

/** Creates the error that Node.js `fetch` throws when a connection is refused. */
export function connectionRefused(): TypeError {
  return Object.assign(new TypeError('fetch failed'), { cause: { code: 'ECONNREFUSED' } });
}

/** A `fetch` wrapper with which tests inject network faults. */
export class Network {
  /** The paths of all requests that were sent. */
  readonly paths: string[] = [];
  /** Whether new connections are refused. */
  isDown = false;
  /** Called for each response. Throw to simulate a lost response. */
  onAnswer: (path: string) => void = () => {};
  #connections = new AbortController();

  readonly fetch: Fetch = async (url, init) => {
    if (this.isDown) throw connectionRefused();
    const path = new URL(url).pathname;
    this.paths.push(path);
    const signal = AbortSignal.any([init.signal!, this.#connections.signal]);
    const response = await fetch(url, { ...init, signal });
    this.onAnswer(path);
    return response;
  };

  /** Aborts all open connections. */
  cut(): void {
    this.#connections.abort(new Error('the connection was cut'));
    this.#connections = new AbortController();
  }
}
