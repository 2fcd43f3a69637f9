import type { Fetch } from '../../../src/entries/coordination/etcd.js';

/** What `fetch` of Node.js throws when no server listens. */
export function refused(): TypeError {
  return Object.assign(new TypeError('fetch failed'), { cause: { code: 'ECONNREFUSED' } });
}

/** A network between `fetch` and servers, which tests can take down. */
export class Network {
  /** The paths of all requests that were sent. */
  readonly paths: string[] = [];
  /** Whether new connections are refused. */
  isDown = false;
  /** Changes a request, or takes its answer away by throwing. */
  onAnswer: (path: string) => void = () => {};
  #connections = new AbortController();

  readonly fetch: Fetch = async (url, init) => {
    if (this.isDown) throw refused();
    const path = new URL(url).pathname;
    this.paths.push(path);
    const signal = AbortSignal.any([init.signal!, this.#connections.signal]);
    const response = await fetch(url, { ...init, signal });
    this.onAnswer(path);
    return response;
  };

  /** Ends all connections. */
  cut(): void {
    this.#connections.abort(new Error('the connection was cut'));
    this.#connections = new AbortController();
  }
}
