import type { Cancel, Clock } from '../../core/index.js';
import { Deadlines, holdProcess } from '../../waiting/index.js';

/** What {@link OpenAttempts} keep an eye on. */
interface Timed {
  readonly deadline: number;
  readonly isEnded: boolean;
  /** Its time is up. */
  timeOut(): void;
}

/** The commands that have not ended: the process stays alive for them, and one timer ends those that take too long. */
export class OpenAttempts {
  readonly #clock: Clock;
  readonly #deadlines: Deadlines<Timed>;
  #count = 0;
  #releaseProcess: Cancel = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#count,
      isOpen: (command) => !command.isEnded,
      expire: (command) => command.timeOut(),
    });
  }

  add(command: Timed): void {
    if (this.#count++ === 0) this.#releaseProcess = holdProcess(this.#clock);
    if (command.deadline < Infinity) this.#deadlines.add(command, command.deadline);
  }

  /** One of them has ended. The timer stays for the next one: a new one for each command would cost more than the rest of a session. */
  remove(): void {
    if (--this.#count === 0) this.#releaseProcess();
  }

  /** Stops the timer, once all have ended. */
  close(): void {
    this.#deadlines.close();
  }
}
