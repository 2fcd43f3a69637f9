import type { Clock } from '../../base/core/clock.js';
import type { Report } from '../../base/core/report.js';
import { pauseInBackground } from '../../base/waiting/index.js';
import { isRoutine } from '../../io/driver/node-events.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import { plainCommand, sessionLimits } from '../sessions/session-command.js';
import { encodeCall } from './command.js';
import type { AnyState } from './define.js';
import type { CollectionMachine } from './machine.js';
import { announcement, BATCHES } from './programs.js';

/** What {@link Housekeeping} needs. */
export interface HousekeepingOptions {
  readonly log: ReplicatedLog;
  readonly machine: CollectionMachine;
  readonly definition: AnyState;
  readonly clock: Clock;
  /** Takes a command to the leader once. */
  readonly propose: (command: Uint8Array) => Promise<unknown>;
  /** Nothing is left to say, and the limits are set. */
  readonly done: () => Promise<void>;
  readonly report: Report;
}

/** The pause after each proposal, in milliseconds: nobody waits for them. */
const PAUSE_MS = 500;

/** Clients that die without a word are forgotten after ten minutes; one that was only quiet opens another session by itself. */
const LIMITS = { maxSessions: 4096, sessionTimeoutMs: 600_000 };

/** Tells the state what a member can do: which commands its program has, and on the leader which members are gone. */
export class Housekeeping {
  readonly #options: HousekeepingOptions;
  readonly #over = new AbortController();
  #isRunning = false;

  constructor(options: HousekeepingOptions) {
    this.#options = options;
  }

  /**
   * Looks at what has to be said, and says it until that has happened. To be called when the node opens, and when members or the leader
   * change.
   */
  async run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { propose, done, report } = this.#options;
    const failed = (error: unknown): void => void (isRoutine(error) || this.#over.signal.aborted || report(error));
    for (let command = this.#due(); !this.#over.signal.aborted; command = this.#due()) {
      if (command === null && this.#isLimited()) break;
      if (command !== null) await propose(command).catch(failed);
      await pauseInBackground(this.#options.clock, PAUSE_MS, this.#over.signal); // until it has been applied here, or is worth another try
    }
    this.#isRunning = false;
    if (!this.#over.signal.aborted) await done().catch(failed);
  }

  /** Whether the log has the limits that clients of a state need. */
  #isLimited(): boolean {
    const { limits } = this.#options.machine.sessions();
    return limits.maxSessions === LIMITS.maxSessions && limits.sessionTimeoutMs === LIMITS.sessionTimeoutMs;
  }

  /** The next thing to say; `null` for nothing. */
  #due(): Uint8Array | null {
    const { log, machine, definition } = this.#options;
    const { id, leader, addresses, failed } = log.status();
    const commands = [...Object.keys(definition.commands as object), BATCHES];
    const { programs } = machine;
    if (failed !== null || !Object.hasOwn(addresses, id)) return null; // who was removed says nothing
    if (!programs.has(id, commands)) return plainCommand(encodeCall(announcement(id, commands)));
    if (programs.areReadyForBatches(Object.keys(addresses)))
      return plainCommand(encodeCall({ name: BATCHES, args: [] }));
    if (leader !== id) return null;
    if (!this.#isLimited()) return sessionLimits(LIMITS);
    const gone = programs.members.find((member) => !Object.hasOwn(addresses, member));
    return gone === undefined ? null : plainCommand(encodeCall(announcement(gone, null)));
  }

  close(): void {
    this.#over.abort();
  }
}
