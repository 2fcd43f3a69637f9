import { QuorateError } from '../../core/errors.ts';
import type { OrderedCommand } from './session-command.ts';
import type { SessionState, SessionTable } from './table.ts';

/**
 * Previous release: a client of 1.1.0 starts its sequence numbers below this one. It retries each command after its own
 * backoff, so it would need half a minute to get a full window through in order. Its commands are always admitted.
 */
export const FIRST_ORDERED_SEQUENCE = 2 ** 27;

/** Sessions end unnoticed, so all are forgotten at this number. That costs a client one retry. */
const MAX_SESSIONS = 65_536;

/**
 * Keeps each session's commands in order on their way into the log: admits a command only after its predecessor. A
 * command whose predecessor was lost, as with a failed leader, is refused, and the client resends both in order.
 *
 * This state is local to one server, and decides only what is proposed. It never affects how an entry is applied.
 */
export class CommandOrder {
  /** The highest admitted sequence number of each session, by the session's number. */
  readonly #admitted = new Map<number, number>();

  /** Whether a command may be proposed. If so, records it, so that its successor may follow. */
  admit({ session, sequence, lowest }: OrderedCommand, table: SessionTable): boolean {
    if (sequence < FIRST_ORDERED_SEQUENCE) return true;
    const last = this.#admitted.get(session) ?? 0;
    if (sequence <= last) return true;
    if (sequence !== last + 1 && sequence !== lowest && !followsApplied(sequence, table.find(session))) return false;
    if (this.#admitted.size >= MAX_SESSIONS) this.forget();
    this.#admitted.set(session, sequence);
    return true;
  }

  /** Takes back a command that its client will send again, and its successors. */
  retract({ session, sequence }: OrderedCommand): void {
    if (sequence <= (this.#admitted.get(session) ?? 0)) this.#admitted.set(session, sequence - 1);
  }

  /** Call it when admitted commands may be lost: the leader has changed, or the log has refused a proposal. */
  forget(): void {
    this.#admitted.clear();
  }
}

/** Whether the applied state has a command or its predecessor, or the client has given up on all earlier commands. */
function followsApplied(sequence: number, session: SessionState | undefined): boolean {
  if (session === undefined) return false;
  const { lowest, results } = session;
  return sequence <= lowest || (results.get(sequence - 1) ?? results.get(sequence)) !== undefined;
}

/** The error for a command that is not admitted. Clients retry on its code. */
export function outOfOrderError(): QuorateError {
  return new QuorateError('overloaded', 'an earlier command of the session has not arrived yet; send both in order');
}
