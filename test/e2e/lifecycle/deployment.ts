import { VirtualClock } from 'quorate/testing';

/** One run of a server's process. A deploy changes its code and its address. */
export interface Instance {
  readonly id: string;
  /** The version of the user's code. */
  readonly version: number;
  readonly address: string;
}

/** A part as its guide sets it up, together with a plain model of what it must do. */
export interface Deployment extends AsyncDisposable {
  /** Starts a server, on the data that its id has stored. */
  start(instance: Instance): Promise<void>;
  /** Shuts a server down as the guide says. */
  stop(id: string): Promise<void>;
  crash(id: string): Promise<void>;
  /** Tells the part which servers there are now, as service discovery or an operator would. */
  discover(instances: readonly Instance[]): Promise<void>;
  /** Does one unit of work as a client, and notes it in the model. Rejects if the work is refused. */
  work(): Promise<void>;
  /** Compares the reachable servers with the model. */
  verify(): Promise<void>;
  /** Fails if anything has grown beyond its stated bound. */
  verifyBounds(): void;
  /** Takes a backup. The returned function restores it while all servers are down. */
  backUp?(): Promise<() => Promise<void>>;
}

export const INITIAL = ['a', 'b', 'c'].map((id): Instance => ({ id, version: 1, address: `${id}.0:1` }));

/** The time and the network of a scenario. */
export class World {
  readonly clock = new VirtualClock(0, Date.UTC(2027, 0, 1));
  /** The servers that a partition separates from all others, and from the client. */
  readonly isolated = new Set<string>();
  /** Above 1, a part stretches its timers by this factor and scales its limits down. At 1, it keeps all defaults. */
  readonly scale: number;

  constructor(scale: number) {
    this.scale = scale;
  }

  /** Lets a time pass, stretched like the timers. */
  pass(ms: number): Promise<void> {
    return this.clock.run(ms * this.scale);
  }

  /** Lets time pass until a promise settles. Only for work without real I/O. */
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
