/**
 * The internal commands that a member of a replicated state proposes by itself. One of them switches the log's format:
 * from calls, which every member runs, to updates, which are the changes that the primary computed.
 */
import type { Clock } from '../../base/core/clock.js';
import type { Report } from '../../base/core/report.js';
import { WakeablePause } from '../../base/waiting/index.js';
import { isExpectedError } from '../../io/driver/node-events.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import { plainCommand, sessionLimits } from '../sessions/session-command.js';
import { encodeCall, type StateCall } from './command.js';
import type { CommandService } from './command-service.js';
import type { CollectionMachine } from './machine.js';
import { announcement, BATCHES } from './programs.js';
import type { LogKind } from './updates/log-kind.js';
import type { Versions } from './versions.js';

/** The dependencies of {@link Housekeeping}. */
export interface HousekeepingOptions {
  readonly log: ReplicatedLog;
  readonly machine: CollectionMachine;
  readonly versions: Versions;
  /** Decides which format the log should have. */
  readonly kind: LogKind;
  readonly commands: CommandService;
  readonly clock: Clock;
  /** Sends a command to the leader, without retries. */
  readonly propose: (command: Uint8Array) => Promise<unknown>;
  /** Called when no task is left and the session limits are set. */
  readonly done: () => Promise<void>;
  readonly report: Report;
}

/** The delay after each proposal, in milliseconds. Calling `run` cuts it short. */
const RETRY_MS = 500;

/**
 * The session of a crashed client expires after ten minutes. A client that was only idle opens a new session
 * automatically.
 */
const SESSION_LIMITS = { maxSessions: 4096, sessionTimeoutMs: 600_000 };

/**
 * Announces this member's program (its command names and state version) in the log. On the leader it also sets the
 * session limits, removes departed members, and switches the log to updates once all members support that.
 */
export class Housekeeping {
  readonly #options: HousekeepingOptions;
  readonly #closeController = new AbortController();
  readonly #pause: WakeablePause;
  #isRunning = false;

  constructor(options: HousekeepingOptions) {
    this.#options = options;
    this.#pause = new WakeablePause(options.clock);
  }

  /**
   * Proposes the pending tasks until all are applied. Call it when the node opens, and when the members, their programs
   * or the leader change.
   */
  async run(): Promise<void> {
    if (this.#isRunning) return this.#pause.wake();
    this.#isRunning = true;
    const { done, report } = this.#options;
    const onError = (error: unknown): void =>
      void (isExpectedError(error) || this.#closeController.signal.aborted || report(error));
    for (let task = this.#nextTask(); !this.#closeController.signal.aborted; task = this.#nextTask()) {
      if (task === null && this.#hasSessionLimits()) break;
      await task?.().catch(onError);
      // Wait until this member has applied the proposal, or until it is time to retry.
      await this.#pause.wait(RETRY_MS, this.#closeController.signal);
    }
    this.#isRunning = false;
    if (!this.#closeController.signal.aborted) await done().catch(onError);
  }

  #hasSessionLimits(): boolean {
    const { limits } = this.#options.machine.sessions();
    return (
      limits.maxSessions === SESSION_LIMITS.maxSessions && limits.sessionTimeoutMs === SESSION_LIMITS.sessionTimeoutMs
    );
  }

  /** The next pending task; `null` if there is none. */
  #nextTask(): (() => Promise<unknown>) | null {
    const { log, machine, versions, kind, commands, propose } = this.#options;
    const { id, leader, addresses, failed: failure } = log.status();
    const { programs, chain: updateChain } = machine.contents;
    const proposalOf = (call: StateCall) => () => propose(plainCommand(encodeCall(call)));
    if (failure !== null || !Object.hasOwn(addresses, id)) return null; // a failed or removed member proposes nothing
    if (!versions.isAnnounced) return proposalOf(announcement(id, versions.commands, versions.versionInfo));
    if (updateChain === null && programs.areReadyForBatches(Object.keys(addresses)))
      return proposalOf({ name: BATCHES, args: [] });
    if (leader !== id) return null;
    if (!this.#hasSessionLimits()) return () => propose(sessionLimits(SESSION_LIMITS));
    const departedMember = programs.members.find((member) => !Object.hasOwn(addresses, member));
    if (departedMember !== undefined) return proposalOf(announcement(departedMember, null));
    return kind.isChangeoverDue ? () => commands.switchToUpdates() : null;
  }

  close(): void {
    this.#closeController.abort();
  }
}
