import { QuorateError } from '../../base/core/errors.ts';
import { isPromise } from '../../base/core/callback-results.ts';
import type { WaitOptions } from '../resilience/policy.ts';

export type { Nodes, NodesLike } from '../../base/core/weighted-nodes.ts';

/**
 * Picks a server for each request. Servers have weights, and can be added and removed at any time. A balancer sends
 * nothing, and has no clock or timers.
 *
 * Picks are reproducible on every platform, given the same calls, random numbers and times. Only latency-based
 * strategies may differ, because the last bits of `Math.exp` vary between platforms.
 *
 * @typeParam Context - what a strategy must know about a request, such as the key that it hashes; `void` for most
 */
export interface Balancer<Context = void> {
  /** All servers, available or not, in the order in which they were added. O(servers). */
  readonly nodes: readonly string[];
  /**
   * How the strategy uses weights. It is set only if layers must not adjust the weights often. `ignored`: weights have
   * no effect. `whole`: weights must be whole numbers. `placed`: the strategy hashes a key of each request, and
   * weights decide which keys a server gets.
   *
   * @defaultValue undefined: weights may be any numbers and change at any time
   */
  readonly weighting?: 'ignored' | 'whole' | 'placed';
  /**
   * Adds a server, or changes its weight, with effect from the next pick. A new server starts as available.
   *
   * @param weight - the server's share of requests relative to other servers, 0 or more. With 0 it gets no new
   * requests. Default: 1
   * @throws InvalidOptionError
   */
  add(node: string, weight?: number): void;
  /**
   * Removes a server, and returns whether it was there. Its open requests can finish, and count again if the server is
   * added back before they do.
   */
  remove(node: string): boolean;
  /** Marks a server as available or down. It keeps its weight. Unknown servers are ignored. */
  setAvailable(node: string, available: boolean): void;
  /**
   * Chooses a server for a request. Reading the state of the balancer does not affect later picks; calls of `pick` and
   * `done` do.
   *
   * @throws NoNodeError when all servers are down or have weight 0
   */
  pick(context: Context): Lease;
  /**
   * Picks the given server if it is available, even with weight 0, so that a draining server keeps its sessions. O(1).
   */
  pickNode(node: string): Lease | undefined;
  /**
   * The weight and availability last set for a server; undefined for an unknown server. O(1). Without this optional
   * method, `replaceNodes` cannot restore weights after an error.
   */
  stateOf?(node: string): NodeState | undefined;
  /**
   * Waits for a server while all are full. Optional: only balancers with a queue have it, such as `ConnectionLimits`.
   * Retries and hedges use it.
   */
  acquire?(context: Context, options?: WaitOptions): Promise<Lease>;
}

/** The weight and availability of a server in a balancer. */
export interface NodeState {
  readonly weight: number;
  readonly available: boolean;
}

/** The server picked for one request. Call `done` when the request ends. */
export interface Lease {
  readonly node: string;
  /**
   * Tells the balancer that the request has ended. Call it after success, failure or cancellation. Further calls do
   * nothing. An error in place of the result counts as `failed`, and an `AbortError` as `aborted`.
   */
  readonly done: (result?: RequestResult) => void;
}

/** How a request ended. */
export interface RequestResult {
  /**
   * Whether the server caused a failure. If you omit it, a server that fails at once looks fast.
   *
   * @defaultValue false
   */
  readonly failed?: boolean;
  /**
   * Whether you cancelled the request before the answer came. Such a request says little about the server.
   *
   * @defaultValue false
   */
  readonly aborted?: boolean;
}

/** All servers are down or have weight 0, or there are none. Code `no-node`, outcome `failed`: nothing was sent. */
export class NoNodeError extends QuorateError {
  static override get name(): string {
    return 'NoNodeError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** How many servers there are. */
  declare readonly nodes: number;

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

/**
 * Normalizes the argument of `done`. It never throws, since `done` is called in `finally` blocks and listeners. An
 * ambiguous value does not count as a failure: `false` may mean either "not ok" or "not failed".
 */
export function readResult(value: unknown): RequestResult | undefined {
  if (value === undefined || value === null) return undefined;
  const { failed, aborted = false } = value as RequestResult;
  return typeof failed === 'boolean' && typeof aborted === 'boolean' ? value : inferResult(value);
}

/**
 * Infers how a request ended from a value that is not a well-formed `RequestResult`. Compatibility: programs also pass
 * errors and response bodies to `done`, as in `promise.then(done, done)`.
 */
function inferResult(value: NonNullable<unknown>): RequestResult | undefined {
  if (typeof value === 'object') {
    const { failed, aborted, name } = value as Readonly<Record<string, unknown>>;
    // A response body may have its own `failed` field, which lists or counts items.
    const isBody = Array.isArray(failed) || (typeof failed === 'number' && Object.keys(value).length > 1 && !aborted);
    if (('failed' in value || 'aborted' in value) && !isBody && !isPromise(failed))
      return { failed: Boolean(failed), aborted: Boolean(aborted) };
    // Also check by shape, since errors from other realms fail `instanceof`.
    const isError = value instanceof Error || ('stack' in value && 'message' in value);
    if (isError) return name === 'AbortError' ? { aborted: true } : { failed: true };
  }
  return undefined;
}

/**
 * Wraps a lease. The first call of `done` is forwarded to the lease, and then to `onDone` with the normalized result.
 */
export function observeLease(lease: Lease, onDone: (result: RequestResult | undefined) => void): Lease {
  let open = true;
  const done = (result?: RequestResult): void => {
    if (!open) return;
    open = false;
    lease.done(result);
    onDone(readResult(result));
  };
  return { node: lease.node, done };
}
