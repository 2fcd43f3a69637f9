import type { Clock } from '../../core/clock.ts';
import { Deadlines } from '../../core/waiting/index.ts';

/** A set of open calls. Calls `expire` on each call that is still in the set at its deadline. */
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

  /** Stops the timer, and calls `end` for each open call. */
  close(end?: (call: Call) => void): void {
    this.#deadlines.close();
    for (const call of this) end?.(call);
  }
}
