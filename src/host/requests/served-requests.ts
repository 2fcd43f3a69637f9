import { NumberMap } from '../../core/collections/number-map.ts';
import type { NodeId } from '../../core/node-id.ts';

/** A requesting node, and how many of its requests are being served. */
export interface Requester {
  readonly from: NodeId;
  serving: number;
}

/** An entry of {@link ServedRequests}. */
interface ServedRequest {
  readonly requester: Requester;
  /** The requester's incarnation id, which changes when the requester restarts. */
  readonly run: number;
  readonly id: number;
  /** The next request in the same hash bucket (`run + id`). Only the table modifies this field. */
  next: this | undefined;
}

/** Idle requesters are first evicted when the number of requesters exceeds this. */
const MIN_EVICTION_THRESHOLD = 256;

/**
 * A hash table of the requests being served, keyed by requester, run and id. A `Map` with string keys would be too
 * slow.
 */
export class ServedRequests<Request extends ServedRequest> {
  /** The head of each bucket's chain, keyed by `run + id`. */
  readonly #requests = new NumberMap<Request>();
  readonly #requesters = new Map<NodeId, Requester>();
  #evictionThreshold = MIN_EVICTION_THRESHOLD;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The number of tracked requesters. */
  get requesters(): number {
    return this.#requesters.size;
  }

  requester(from: NodeId): Requester {
    const existing = this.#requesters.get(from);
    if (existing !== undefined) return existing;
    const requester = { from, serving: 0 };
    this.#requesters.set(from, requester);
    if (this.#requesters.size > this.#evictionThreshold) this.#evictIdle(requester);
    return requester;
  }

  /** The request with that run and id; `undefined` when it is not being served. */
  get(requester: Requester, run: number, id: number): Request | undefined {
    let request = this.#requests.get(run + id);
    while (request !== undefined && !(request.requester === requester && request.run === run)) request = request.next;
    return request;
  }

  /** Adds a request, which must not be in the table yet. */
  add(request: Request): void {
    const key = request.run + request.id;
    request.next = this.#requests.get(key);
    this.#requests.set(key, request);
    request.requester.serving++;
    this.#size++;
  }

  /** Removes a request, and returns whether it was in the table. */
  delete(request: Request): boolean {
    const key = request.run + request.id;
    const first = this.#requests.get(key);
    if (first !== request) {
      let previous = first;
      while (previous !== undefined && previous.next !== request) previous = previous.next;
      if (previous === undefined) return false;
      previous.next = request.next;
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

  /** Returns all requests, or only the requests from one node. */
  all(from?: NodeId): Request[] {
    const found: Request[] = [];
    for (const first of this.#requests.values()) {
      for (let request: Request | undefined = first; request !== undefined; request = request.next) {
        if (from === undefined || request.requester.from === from) found.push(request);
      }
    }
    return found;
  }

  /**
   * Removes the requesters that have no request being served.
   *
   * @param newest - the requester just added, which is kept although it has no request yet
   */
  #evictIdle(newest: Requester): void {
    for (const [from, requester] of this.#requesters) {
      if (requester.serving === 0 && requester !== newest) this.#requesters.delete(from);
    }
    this.#evictionThreshold = 2 * this.#requesters.size + MIN_EVICTION_THRESHOLD;
  }
}
