/**
 * Makes the time between short sessions count as log time. The session rules measure time only between two commands of
 * one session, so sessions that are opened, used briefly and abandoned would never expire. When a new client's clock
 * shows that time has passed unnoticed, the server therefore proposes a keep-alive for the new session, with a later
 * timestamp. That is an ordinary command, which members of all releases apply alike. The state in this file only
 * decides whether to propose it, and may differ between members.
 */
import { maxStepMs } from './log-time.ts';
import { FIRST_RULES } from './rules.ts';
import { encodeSessionCommand, sessionRules } from './session-command.ts';
import type { SessionState, SessionTable } from './table.ts';

/** An `open` that is refused or lost is never applied, so only this many ids are remembered. */
const MAX_PROPOSED_IDS = 1024;

/** Detects the time that passes between sessions, and proposes the commands that add it to the log time. */
export class IdleTime {
  /** Proposes a command on the node that runs the state machine; `null` if there is no such node. */
  propose: ((command: Uint8Array) => Promise<unknown>) | null = null;
  /** The ids in the last `open` commands that were proposed on this server. Replayed commands must propose nothing. */
  readonly #proposedIds = new Set<string>();
  /**
   * The highest offset from the log time that a new client's clock has had, less the step that was granted for it. It
   * outlasts that client's session, so a clock that is far ahead gains one step in total, and not one per session.
   */
  #furthestMs = 0;

  /** Records that this server is about to propose an `open` command. */
  proposing(id: string): void {
    this.#proposedIds.add(id);
    if (this.#proposedIds.size > MAX_PROPOSED_IDS) this.#proposedIds.delete(this.#proposedIds.values().next().value!);
  }

  /** Continues from a restored table. */
  restored(table: SessionTable): void {
    this.#furthestMs = 0;
    for (const { furthestMs } of table.sessions()) this.#furthestMs = Math.max(this.#furthestMs, furthestMs);
  }

  /** Call it after an `open` command with this timestamp has opened the session. */
  opened(table: SessionTable, session: SessionState, stampMs: number): void {
    const isProposedHere = this.#proposedIds.delete(session.id);
    if (table.rules === FIRST_RULES) {
      // These rules evict sessions that are in use, so the first new session ends them. If that fails, the next does.
      if (isProposedHere) this.propose?.(sessionRules()).catch(() => {});
      return;
    }
    const { aheadMs, number } = session;
    const stepMs = maxStepMs(table.limits.sessionTimeoutMs);
    if (table.size === 1) this.#furthestMs = aheadMs; // there is no other session to expire
    if (aheadMs - stepMs < this.#furthestMs) return;
    this.#furthestMs = aheadMs - stepMs;
    if (!isProposedHere) return;
    const later = Math.min(stampMs + stepMs, Number.MAX_SAFE_INTEGER);
    const command = encodeSessionCommand({ type: 'keepAlive', stampMs: later, session: number, lowest: 1 });
    this.propose?.(command).catch(() => {}); // If it fails, the next new session shows the same gap.
  }
}
