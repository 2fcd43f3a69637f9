/**
 * The internal commands that a member of a replicated state proposes by itself. One of them switches the log's format:
 * from calls, which every member runs, to updates, which are the changes that the primary computed.
 */
import type { Clock } from '../../core/clock.ts';
import type { Report, Warner } from '../../core/report.ts';
import { WakeablePause, Lifetime } from '../../core/waiting/index.ts';
import { isExpectedError } from '../../host/driver/node-events.ts';
import type { ReplicatedLog } from '../../host/log/replicated-log.ts';
import { resolveLimits, type SessionLimits } from '../../host/sessions/limits.ts';
import { plainCommand, sessionLimits, sessionRules } from '../../host/sessions/session-command.ts';
import type { CommandService } from './command-service.ts';
import { encodeCall, type StateCall } from './command.ts';
import type { CollectionMachine } from './machine.ts';
import { announcement, BATCHES } from './programs.ts';
import type { LogKind } from './updates/log-kind.ts';
import type { Versions } from './versions.ts';

/** The dependencies of {@link Housekeeping}. */
export interface HousekeepingOptions {
  readonly log: ReplicatedLog;
  readonly machine: CollectionMachine;
  readonly versions: Versions;
  /** Decides which format the log should have. */
  readonly kind: LogKind;
  readonly commands: CommandService;
  readonly clock: Clock;
  /** The limits that this member sets while it leads. Default: {@link SESSION_LIMITS} */
  readonly sessionLimits?: StateSessionLimits;
  readonly reporter: Warner;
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
const SESSION_LIMITS: StateSessionLimits = { maxSessions: 4096, sessionTimeoutMs: 600_000 };

/** How long a follower waits for the leader to set the same limits as its own, in milliseconds. */
const LIMITS_GRACE_MS = 10_000;

/** The session limits that a replicated state takes as options. */
export type StateSessionLimits = Pick<SessionLimits, 'maxSessions' | 'sessionTimeoutMs'>;

/** Validates the limits and fills in the defaults. @throws InvalidOptionError */
export function checkSessionLimits(options: Partial<StateSessionLimits>): StateSessionLimits {
  const { maxSessions = SESSION_LIMITS.maxSessions, sessionTimeoutMs = SESSION_LIMITS.sessionTimeoutMs } = options;
  return resolveLimits({ maxSessions, sessionTimeoutMs });
}

function describeLimits({ maxSessions, sessionTimeoutMs }: StateSessionLimits): string {
  return `maxSessions ${maxSessions} and sessionTimeoutMs ${sessionTimeoutMs}`;
}

/**
 * Announces this member's program (its command names and state version) in the log. On the leader it also sets the
 * session rules and limits, removes departed members, and switches the log to updates.
 */
export class Housekeeping {
  readonly #options: HousekeepingOptions;
  readonly #lifetime = new Lifetime('the member');
  readonly #pause: WakeablePause;
  readonly #limits: StateSessionLimits;
  #isRunning = false;
  /** Since when this follower has seen a leader, and other session limits than its own. */
  #limitsDifferSince: number | null = null;
  /** Whether this member has stopped waiting for its own limits. */
  #acceptsOtherLimits = false;

  constructor(options: HousekeepingOptions) {
    this.#options = options;
    this.#limits = options.sessionLimits ?? SESSION_LIMITS;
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
    const onError = (error: unknown): void => void (isExpectedError(error) || this.#lifetime.isClosed || report(error));
    for (let task = this.#nextTask(); !this.#lifetime.isClosed; task = this.#nextTask()) {
      if (task === null && !this.#awaitsSessionLimits()) break;
      await task?.().catch(onError);
      // Wait until this member has applied the proposal, or until it is time to retry.
      await this.#pause.wait(RETRY_MS, this.#lifetime.signal);
    }
    this.#isRunning = false;
    if (!this.#lifetime.isClosed) await done().catch(onError);
  }

  #hasSessionLimits(): boolean {
    const { limits } = this.#options.machine.sessions();
    return limits.maxSessions === this.#limits.maxSessions && limits.sessionTimeoutMs === this.#limits.sessionTimeoutMs;
  }

  /** Whether the leader may still set this member's limits. Warns once if the leader keeps others. */
  #awaitsSessionLimits(): boolean {
    const { log, machine, versions, clock, reporter } = this.#options;
    const differs = !this.#hasSessionLimits();
    if (!differs || log.status().leader === null || !versions.isAnnounced) {
      this.#limitsDifferSince = null;
      return differs;
    }
    if (this.#acceptsOtherLimits) return false;
    if (clock.now() - (this.#limitsDifferSince ??= clock.now()) < LIMITS_GRACE_MS) return true;
    this.#acceptsOtherLimits = true;
    const problem = `this member has ${describeLimits(this.#limits)}, but the leader has set ${describeLimits(machine.sessions().limits)}`;
    reporter.warn('invalid-option', `${problem}; the leader's limits apply, so give all members the same options`);
    return false;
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
    if (machine.sessions().rules === undefined) return () => propose(sessionRules());
    if (!this.#hasSessionLimits()) return () => propose(sessionLimits(this.#limits));
    const departedMember = programs.members.find((member) => !Object.hasOwn(addresses, member));
    if (departedMember !== undefined) return proposalOf(announcement(departedMember, null));
    return kind.isChangeoverDue ? () => commands.switchToUpdates() : null;
  }

  close(): void {
    void this.#lifetime.close();
  }
}
