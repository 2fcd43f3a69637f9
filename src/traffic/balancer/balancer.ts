import { QuorateError } from '../../base/core/errors.js';
import type { WaitOptions } from '../resilience/policy.js';

/**
 * Chooses the server of each request. Servers may come and go, and have weights. A balancer sends nothing, and has no clock
 * or timers.
 *
 * @typeParam Context - what a strategy must know of a request, such as the key that it hashes; `void` for most
 */
export interface Balancer<Context = void> {
  /** All servers, available or not, in the order in which they were added. O(servers). */
  readonly nodes: readonly string[];
  /**
   * Why layers must not change the weights often: `ignored`, they have no effect; `whole`, they must be whole numbers;
   * `placed`, they decide which keys a server has.
   *
   * @defaultValue undefined: weights may be any numbers and change at any time
   */
  readonly weighting?: 'ignored' | 'whole' | 'placed';
  /**
   * Adds a server, or changes its weight. A new one is available. It counts from the next pick on.
   *
   * @param weight - its share relative to others, from 0. With 0 it gets no new requests. @defaultValue 1
   * @throws InvalidOptionError
   */
  add(node: string, weight?: number): void;
  /**
   * Removes a server. Its requests can finish, and count again if it is added before they do. Returns whether it was there.
   */
  remove(node: string): boolean;
  /**
   * Says whether a server may get requests: false while it is down. It keeps its weight. Ignored for unknown servers.
   */
  setAvailable(node: string, available: boolean): void;
  /**
   * Chooses a server for a request. Only `pick` and `done` change what is chosen next.
   *
   * @throws NoNodeError when all servers are down or have weight 0
   */
  pick(context: Context): Lease;
  /** Picks this server if it is available, also with weight 0: so a server that drains keeps its sessions. O(1). */
  pickNode(node: string): Lease | undefined;
  /**
   * The weight and availability that a server was given last; undefined when it is unknown. O(1). Optional: without it
   * `replaceNodes` cannot restore weights after an error.
   */
  stateOf?(node: string): NodeState | undefined;
  /**
   * Waits for a server while all are full. Optional: only balancers with a queue have it, such as `ConnectionLimits`.
   * Retries and hedges use it.
   */
  acquire?(context: Context, options?: WaitOptions): Promise<Lease>;
}

/** What a balancer was told about a server. */
export interface NodeState {
  readonly weight: number;
  readonly available: boolean;
}

/** A server for one request. */
export interface Lease {
  readonly node: string;
  /** Call it when the request is over, however it ended. Further calls do nothing. */
  readonly done: (result?: RequestResult) => void;
}

/** How a request ended. */
export interface RequestResult {
  /** Whether the server is at fault. Without it a server that refuses at once looks quick. @defaultValue false */
  readonly failed?: boolean;
  /** Whether you gave up before there was an answer, so that it says little about the server. @defaultValue false */
  readonly aborted?: boolean;
}

/** All servers are down or have weight 0, or there are none. Code `no-node`, outcome `failed`: nothing was sent. */
export class NoNodeError extends QuorateError {
  static override get name(): string {
    return 'NoNodeError';
  }

  /** How many servers there are. */
  readonly nodes: number;

  /** @param whenNone - the message when there are no servers at all */
  constructor(nodes: number, whenNone = 'there are no servers; add some') {
    super(
      'no-node',
      nodes === 0
        ? whenNone
        : `all ${nodes} servers are down or have weight 0; add another one, or call setAvailable(node, true)`,
    );
    this.nodes = nodes;
  }
}

/** Servers, each with its weight unless that is 1: `['a', ['b', 2]]`. */
export type Nodes = Iterable<string | readonly [node: string, weight: number]>;

/** A lease whose end is heard of, once, after the balancer that gave it. */
export function heardLease(lease: Lease, ended: (result: RequestResult | undefined) => void): Lease {
  let open = true;
  const done = (result?: RequestResult): void => {
    if (!open) return;
    open = false;
    lease.done(result);
    ended(result);
  };
  return { node: lease.node, done };
}
