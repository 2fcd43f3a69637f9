import { VirtualClock } from 'quorate/testing';

/** One incarnation of a server process. A deploy changes its version and its address. */
export interface Instance {
  readonly id: string;
  /** The version of the user's code. */
  readonly version: number;
  readonly address: string;
}

/** A component set up as in its guide, together with a simple model of its expected behaviour. */
export interface Deployment extends AsyncDisposable {
  /** Starts a server with the data previously stored under its id. */
  start(instance: Instance): Promise<void>;
  /** Shuts a server down gracefully, as the guide describes. */
  stop(id: string): Promise<void>;
  crash(id: string): Promise<void>;
  /** Announces the current list of servers, as service discovery or an operator would. */
  discover(instances: readonly Instance[]): Promise<void>;
  /** Does one unit of work as a client, and records it in the model. Rejects if the work is refused. */
  work(): Promise<void>;
  /** Compares the reachable servers with the model. */
  verify(): Promise<void>;
  /** Fails if anything has grown beyond its stated bound. */
  verifyBounds(): void;
  /** Takes a backup. The returned function restores it while all servers are down. */
  backUp?(): Promise<() => Promise<void>>;
}

export const INITIAL = ['a', 'b', 'c'].map((id): Instance => ({ id, version: 1, address: `${id}.0:1` }));

/** The virtual clock and the network state of a scenario. */
export class World {
  readonly clock = new VirtualClock(0, Date.UTC(2027, 0, 1));
  /** The servers that a partition separates from all others, and from the client. */
  readonly isolated = new Set<string>();
  /**
   * If above 1, the component multiplies its timers by this factor and lowers its limits. If 1, it keeps all defaults.
   */
  readonly scale: number;

  constructor(scale: number) {
    this.scale = scale;
  }

  /** Advances the clock by `ms` times `scale`. */
  pass(ms: number): Promise<void> {
    return this.clock.run(ms * this.scale);
  }

  /** Advances the clock until the promise settles. Only for work without real I/O. */
  async settle<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    for (let ms = 0; !isSettled; ms += 50) {
      if (ms > 120_000) throw new Error('the call never ends');
      await this.pass(50);
    }
    return promise;
  }
}
