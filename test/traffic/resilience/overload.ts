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

/** What goes wrong in a simulated service, from second 10 on. */
export type Overload = 'spike' | 'slow-dependency' | 'retry-storm';

/** When the trouble begins and ends, in seconds. */
export const TROUBLE: Readonly<Record<Overload, readonly [number, number]>> = {
  spike: [10, 20],
  'slow-dependency': [10, 20],
  'retry-storm': [10, 15],
};

/** How long each run is, in seconds. */
export const SECONDS = 35;

/** The calls that users made in one second. */
export interface Second {
  sent: number;
  /** How many had an answer before the user gave up. */
  answered: number;
}

/** A server that works on some requests at a time, and lets any number wait: also those whose clients have long gone. */
class Server {
  readonly #places: number;
  readonly #waiting: (() => void)[] = [];
  #busy = 0;

  constructor(places: number) {
    this.#places = places;
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#busy >= this.#places) await new Promise<void>((resolve) => this.#waiting.push(resolve));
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

/** A run on virtual time, with calls that come at random moments. */
class Users {
  readonly clock = new VirtualClock();
  readonly seconds: Second[] = Array.from({ length: SECONDS }, () => ({ sent: 0, answered: 0 }));
  readonly random: () => number;

  constructor(seed: number) {
    this.random = seededRandom(seed);
  }

  takes(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  isIn([begin, end]: readonly [number, number]): boolean {
    return this.clock.now() >= 1000 * begin && this.clock.now() < 1000 * end;
  }

  /** Lets users call so often a second, at each moment, until the end. Those whose calls do not `count` are not in the result. */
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

  async run(): Promise<readonly Second[]> {
    await this.clock.run(1000 * (SECONDS + 2));
    return this.seconds;
  }
}

/** The server bears 100 calls a second; usually 70 come, and for ten seconds 200. Users give up after a second. */
function spike(users: Users, isProtected: boolean): void {
  const { clock } = users;
  const server = new Server(10);
  const scheduler = new RequestScheduler({ maxConcurrent: 10, queueTimeoutMs: 500, clock });
  const patience = new TimeLimit({ timeoutMs: 1000, clock });
  const work = (): Promise<void> => users.takes(100);
  const answer = isProtected ? () => scheduler.run(work) : () => server.run(work);
  users.send(
    () => (users.isIn(TROUBLE.spike) ? 200 : 70),
    () => patience.run(answer),
  );
}

/** Half of the calls need a dependency that takes 10 s for a while, not 20 ms. The others do not need it, and are those that count. */
function slowDependency(users: Users, isProtected: boolean): void {
  const { clock, random } = users;
  const server = new Server(50);
  const patience = new TimeLimit({ timeoutMs: 1000, clock });
  const dependency = (): Promise<void> => users.takes(users.isIn(TROUBLE['slow-dependency']) ? 10_000 : 20);
  const guard = wrap(
    new CircuitBreaker({ clock, random }),
    new TimeLimit({ timeoutMs: 200, clock }),
    new Bulkhead({ maxConcurrent: 10 }),
  );
  const call = isProtected ? () => guard.run(dependency) : dependency;
  users.send(
    () => 50,
    () => patience.run(() => server.run(call)),
    false,
  );
  users.send(
    () => 50,
    () => patience.run(() => server.run(() => users.takes(10))),
  );
}

/** The server bears 100 calls a second, 70 come, and for five seconds it does nothing. Clients try up to four times, for 500 ms each. */
function retryStorm(users: Users, isProtected: boolean): void {
  const { clock, random } = users;
  const server = new Server(10);
  const [begin, end] = TROUBLE['retry-storm'];
  const work = (): Promise<void> => users.takes(users.isIn([begin, end]) ? 1000 * end - clock.now() + 100 : 100);
  const attempt = new TimeLimit({ timeoutMs: 500, clock });
  const rules = { maxAttempts: 4, idempotent: true, random, clock };
  const unlimited = new RetryBudget({ ratio: 1000, now: () => clock.now() });
  const calls: Policy = isProtected
    ? wrap(new Retry(rules), new CircuitBreaker({ windowMs: 2000, openMs: 1000, clock, random }), attempt)
    : wrap(new Retry({ ...rules, backoffMs: 0, budget: unlimited }), attempt);
  users.send(
    () => 70,
    () => calls.run(() => server.run(work)),
  );
}

const scenarios = { spike, 'slow-dependency': slowDependency, 'retry-storm': retryStorm };

/** What users of a service get, second by second, with and without the parts of `quorate/resilience`. */
export function overload(kind: Overload, isProtected: boolean, seed: number): Promise<readonly Second[]> {
  const users = new Users(seed);
  scenarios[kind](users, isProtected);
  return users.run();
}
