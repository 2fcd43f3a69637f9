import { seededRandom } from 'quorate/core';
import {
  Bulkhead,
  CircuitBreaker,
  RequestScheduler,
  Retry,
  RetryBudget,
  TimeLimit,
  wrap,
  type Policy,
} from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

/** The kind of incident that hits the simulated service at second 10. */
export type Overload = 'spike' | 'slow-dependency' | 'retry-storm';

/** The start and end of each incident, in seconds. */
export const INCIDENT_SECONDS: Readonly<Record<Overload, readonly [number, number]>> = {
  spike: [10, 20],
  'slow-dependency': [10, 20],
  'retry-storm': [10, 15],
};

/** How long each run is, in seconds. */
export const SECONDS = 35;

/** The calls that users made in one second. */
export interface SecondStats {
  sent: number;
  /** The calls that succeeded before the user timed out. */
  answered: number;
}

/** A server with limited concurrency and an unbounded queue. It still serves requests whose clients have timed out. */
class Server {
  readonly #slots: number;
  readonly #waiting: (() => void)[] = [];
  #busy = 0;

  constructor(slots: number) {
    this.#slots = slots;
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#busy >= this.#slots) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    else this.#busy++;
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#busy--;
      else next();
    }
  }
}

/** Generates calls with Poisson arrivals on virtual time. */
class Users {
  readonly clock = new VirtualClock();
  readonly seconds: SecondStats[] = Array.from({ length: SECONDS }, () => ({ sent: 0, answered: 0 }));
  readonly random: () => number;

  constructor(seed: number) {
    this.random = seededRandom(seed);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  isDuring([begin, end]: readonly [number, number]): boolean {
    return this.clock.now() >= 1000 * begin && this.clock.now() < 1000 * end;
  }

  /**
   * Sends calls at the rate `perSecond()` until the run ends. If `counts` is false, they are left out of the
   * statistics.
   */
  send(perSecond: () => number, call: () => Promise<unknown>, counts = true): void {
    this.clock.after((-1000 * Math.log(1 - this.random())) / perSecond(), () => {
      if (this.clock.now() >= 1000 * SECONDS) return;
      const second = this.seconds[Math.floor(this.clock.now() / 1000)]!;
      if (counts) second.sent++;
      call().then(
        () => void (counts && second.answered++),
        () => {},
      );
      this.send(perSecond, call, counts);
    });
  }

  async run(): Promise<readonly SecondStats[]> {
    await this.clock.run(1000 * (SECONDS + 2));
    return this.seconds;
  }
}

/**
 * The server handles 100 calls a second. The load is 70, rising to 200 for ten seconds. Users time out after a second.
 */
function spike(users: Users, isProtected: boolean): void {
  const { clock } = users;
  const server = new Server(10);
  const scheduler = new RequestScheduler({ maxConcurrent: 10, queueTimeoutMs: 500, clock });
  const userTimeout = new TimeLimit({ timeoutMs: 1000, clock });
  const work = (): Promise<void> => users.sleep(100);
  const answer = isProtected ? () => scheduler.run(work) : () => server.run(work);
  users.send(
    () => (users.isDuring(INCIDENT_SECONDS.spike) ? 200 : 70),
    () => userTimeout.run(answer),
  );
}

/** Half of the calls use a dependency whose latency jumps from 20 ms to 10 s. Only the other half is measured. */
function slowDependency(users: Users, isProtected: boolean): void {
  const { clock, random } = users;
  const server = new Server(50);
  const userTimeout = new TimeLimit({ timeoutMs: 1000, clock });
  const dependency = (): Promise<void> =>
    users.sleep(users.isDuring(INCIDENT_SECONDS['slow-dependency']) ? 10_000 : 20);
  const guard = wrap(
    new CircuitBreaker({ clock, random }),
    new TimeLimit({ timeoutMs: 200, clock }),
    new Bulkhead({ maxConcurrent: 10 }),
  );
  const call = isProtected ? () => guard.run(dependency) : dependency;
  users.send(
    () => 50,
    () => userTimeout.run(() => server.run(call)),
    false,
  );
  users.send(
    () => 50,
    () => userTimeout.run(() => server.run(() => users.sleep(10))),
  );
}

/**
 * The server handles 100 calls a second, receives 70, and stalls for five seconds. Clients make up to four attempts of
 * 500 ms each.
 */
function retryStorm(users: Users, isProtected: boolean): void {
  const { clock, random } = users;
  const server = new Server(10);
  const [begin, end] = INCIDENT_SECONDS['retry-storm'];
  const work = (): Promise<void> => users.sleep(users.isDuring([begin, end]) ? 1000 * end - clock.now() + 100 : 100);
  const attempt = new TimeLimit({ timeoutMs: 500, clock });
  const rules = { maxAttempts: 4, idempotent: true, random, clock };
  const budget = new RetryBudget({ now: () => clock.now() });
  const calls: Policy = isProtected
    ? wrap(
        new Retry({ ...rules, budget }),
        new CircuitBreaker({ windowMs: 2000, openMs: 1000, clock, random }),
        attempt,
      )
    : wrap(new Retry({ ...rules, backoffMs: 0 }), attempt);
  users.send(
    () => 70,
    () => calls.run(() => server.run(work)),
  );
}

const scenarios = { spike, 'slow-dependency': slowDependency, 'retry-storm': retryStorm };

/** Simulates an incident with or without `quorate/resilience` policies, and returns per-second results. */
export function overload(kind: Overload, isProtected: boolean, seed: number): Promise<readonly SecondStats[]> {
  const users = new Users(seed);
  scenarios[kind](users, isProtected);
  return users.run();
}
