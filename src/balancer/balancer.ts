import type { WaitOptions } from '../core/calls/policy.ts';
import { QuorateError } from '../core/errors.ts';
import { isServerFailure } from '../core/http-status.ts';
import { isError } from '../core/reason.ts';
import { failedStatusOf } from '../core/response.ts';

export type { Nodes, NodesLike } from '../core/weighted-nodes.ts';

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
   * How the strategy uses weights. It is set only if layers must not adjust the weights often. `whole`: weights must be
   * whole numbers. `placed`: the strategy hashes a key of each request, and weights decide which keys a server gets.
   *
   * @defaultValue undefined: weights may be any numbers and change at any time
   */
  readonly weighting?: 'whole' | 'placed';
  /**
   * Adds a server, or changes its weight, with effect from the next pick. A new server starts as available.
   *
   * @param weight - the server's share of requests relative to other servers, from 0 to 1e150. With 0 it gets no new
   * requests. Default: 1
   * @throws InvalidOptionError
   */
  add(node: string, weight?: number): void;
  /**
   * Removes a server, and returns whether it was there. Its open requests can finish, and count again if the server is
   * added back before they do.
   */
  remove(node: string): boolean;
  /**
   * Takes a server out of service, or puts it back. It keeps its weight, and gets no requests while it is out, not even
   * in panic mode. Unknown servers are ignored. To report a server's health, use `HealthGate`.
   *
   * @param reasons - set by an enclosing layer, for example for a server that is only full. A wrapper or subclass must
   * pass it on unchanged
   */
  setAvailable(node: string, available: boolean, reasons?: number): void;
  /**
   * Chooses a server for a request. Reading the state of the balancer does not affect later picks; calls of `pick` and
   * `done` do.
   *
   * @param view - set by retries and enclosing layers. A wrapper or subclass should pass it on unchanged
   * @throws NoNodeError when all servers are down or have weight 0
   */
  pick(context: Context, view?: PickView): Lease;
  /**
   * Picks the given server if it is available, even with weight 0, so that a draining server keeps its sessions. O(1).
   */
  pickNode(node: string, view?: PickView): Lease | undefined;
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

/** The restrictions of one request. They apply to a single pick, and do not change any server's state. */
export interface PickView {
  /** The servers that the request must not get, usually because it has tried them. */
  readonly excluded: ReadonlySet<string>;
  /** Whether the request has had an attempt before. A sticky session then moves only if this attempt succeeds. @internal */
  readonly isRetry?: boolean;
  /** The servers that earlier attempts of the request did not reach. @internal */
  readonly unreachable?: ReadonlySet<string>;
  /** Whether the request may get an ejected server if no other is left. Default: true. @internal */
  readonly allowsLastResort?: boolean;
  /** The ejected server that `OutlierEjection` has chosen as the last resort. @internal */
  readonly lastResort?: string | undefined;
  /** For a queued request, a server of the group for which it has been waiting. @internal */
  readonly awaitedGroupOf?: string;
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
   * nothing. An error in place of the result counts as `failed`, and an `AbortError` as `aborted`. A `Response` counts
   * as `failed` if its status is 500 or higher, except 501.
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
 * Reads the argument of `done`, which is an error or a response after `promise.then(done, done)`. It never throws,
 * since `done` is called in `finally` blocks and listeners.
 */
export function readResult(value: RequestResult | undefined): RequestResult | undefined {
  if (value === undefined || typeof value?.failed === 'boolean') return value;
  if (isError(value)) return value.name === 'AbortError' ? { aborted: true } : { failed: true };
  const status = failedStatusOf(value);
  return status === undefined ? value : { failed: isServerFailure(status) };
}

/** Wraps a lease. The result of the first call of `done` goes to the lease, and then to `onDone`. */
export function observeLease(lease: Lease, onDone: (result: RequestResult | undefined) => void): Lease {
  let open = true;
  const done = (reported?: RequestResult): void => {
    if (!open) return;
    open = false;
    const result = readResult(reported);
    lease.done(result);
    onDone(result);
  };
  return { node: lease.node, done };
}
