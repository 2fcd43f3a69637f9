import { NumberMap } from '../../base/collections/number-map.js';
import type { NodeId } from '../../base/core/node-id.js';

/** A node that asks, and how many of its requests are being served. */
export interface Requester {
  readonly from: NodeId;
  serving: number;
}

/** A request that {@link ServedRequests} hold. */
interface ServedRequest {
  readonly requester: Requester;
  readonly run: number;
  readonly id: number;
  /** The next one whose run and id have the same sum; only this table changes it. */
  next: this | undefined;
}

/** Above this many requesters those without requests are forgotten. */
const MANY = 256;

/** The requests that a node serves, each found by who asks, its run and its id. They come and go too quickly for a `Map` of texts. */
export class ServedRequests<Request extends ServedRequest> {
  /** By the sum of run and id. */
  readonly #requests = new NumberMap<Request>();
  readonly #requesters = new Map<NodeId, Requester>();
  #many = MANY;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** How many nodes are remembered. */
  get requesters(): number {
    return this.#requesters.size;
  }

  requester(from: NodeId): Requester {
    const known = this.#requesters.get(from);
    if (known !== undefined) return known;
    const requester = { from, serving: 0 };
    this.#requesters.set(from, requester);
    if (this.#requesters.size > this.#many) this.#forget(requester);
    return requester;
  }

  /** The request with that run and id; `undefined` when it is not being served. */
  get(requester: Requester, run: number, id: number): Request | undefined {
    let request = this.#requests.get(run + id);
    while (request !== undefined && !(request.requester === requester && request.run === run)) request = request.next;
    return request;
  }

  /** Adds a request that is not there. */
  add(request: Request): void {
    const key = request.run + request.id;
    request.next = this.#requests.get(key);
    this.#requests.set(key, request);
    request.requester.serving++;
    this.#size++;
  }

  /** Whether it was there. */
  delete(request: Request): boolean {
    const key = request.run + request.id;
    const first = this.#requests.get(key);
    if (first !== request) {
      let before = first;
      while (before !== undefined && before.next !== request) before = before.next;
      if (before === undefined) return false;
      before.next = request.next;
    } else if (request.next === undefined) {
      this.#requests.delete(key);
    } else {
      this.#requests.set(key, request.next);
    }
    request.next = undefined;
    request.requester.serving--;
    this.#size--;
    return true;
  }

  /** All of them, or those of one node. */
  all(from?: NodeId): Request[] {
    const found: Request[] = [];
    for (const first of this.#requests.values()) {
      for (let request: Request | undefined = first; request !== undefined; request = request.next) {
        if (from === undefined || request.requester.from === from) found.push(request);
      }
    }
    return found;
  }

  /** @param newest - has no request yet, and stays */
  #forget(newest: Requester): void {
    for (const [from, requester] of this.#requesters) {
      if (requester.serving === 0 && requester !== newest) this.#requesters.delete(from);
    }
    this.#many = 2 * this.#requesters.size + MANY;
  }
}
