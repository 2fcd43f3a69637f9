import type { Clock } from '../../base/core/clock.js';
import { Deadlines } from '../../base/waiting/index.js';

/** A set of calls, each of which is told at its deadline unless it was deleted. */
export class OpenCalls<Call extends { readonly deadline: number; expire(): void }> extends Set<Call> {
  readonly clock: Clock;
  readonly #deadlines: Deadlines<Call>;

  constructor(clock: Clock) {
    super();
    this.clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.size,
      isOpen: (call) => this.has(call),
      expire: (call) => call.expire(),
    });
  }

  override add(call: Call): this {
    super.add(call);
    if (call.deadline < Infinity) this.#deadlines.add(call, call.deadline);
    return this;
  }

  /** Stops the timer, and gives `end` each call. */
  close(end?: (call: Call) => void): void {
    this.#deadlines.close();
    for (const call of this) end?.(call);
  }
}
