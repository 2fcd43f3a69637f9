import type { Clock } from '../../core/clock.ts';
import { LinkedMap } from '../../core/collections/linked-map.ts';
import { encodeSessionCommand, parseSessionCommand } from '../../host/sessions/session-command.ts';
import { isBatch, splitBatch } from './batch.ts';
import type { CommandAnswer } from './call-result.ts';
import { EVICTS_AFTER_MS } from './command-requests.ts';
import type { CollectionMachine } from './machine.ts';
import { NOT_APPLIED } from './updates/update-log.ts';

/**
 * Makes space in a full session table. Pages and serverless functions leave without closing their sessions, so a new
 * client takes the place of the session that has been idle longest. If that client is still there, it opens another.
 *
 * A session in use is never evicted: a copy of its last command may still be on its way, and must be recognized.
 */
export class SessionEviction {
  readonly #machine: Pick<CollectionMachine, 'sessionNumbers'>;
  readonly #clock: Clock;
  readonly #propose: (command: Uint8Array) => Promise<CommandAnswer>;
  /** The sessions that are being closed, so that concurrent requests each free a slot of their own. */
  readonly #closing = new Set<number>();
  /** When this leader first found the table full. Use is recorded only from then on, so all sessions count as used then. */
  #fullSince: number | null = null;
  /** When the recently used sessions last had a request, oldest first. */
  readonly #usedAt = new LinkedMap<number, { readonly session: number; readonly at: number }>();

  constructor(
    machine: Pick<CollectionMachine, 'sessionNumbers'>,
    clock: Clock,
    propose: (command: Uint8Array) => Promise<CommandAnswer>,
  ) {
    this.#machine = machine;
    this.#clock = clock;
    this.#propose = propose;
  }

  /** Call it when the leader changes: sessions may have been used through another leader. */
  leaderChanged(): void {
    this.#fullSince = null;
  }

  /**
   * Call it as soon as a command or batch is proposed. Returns its answer, after repeating each request for a session
   * that found the table full.
   */
  overcome(command: Uint8Array, answer: Promise<CommandAnswer>): Promise<CommandAnswer> {
    if (this.#fullSince !== null) {
      for (const each of splitBatch(command)) {
        const parsed = parseSessionCommand(each);
        if (parsed !== null && 'session' in parsed) this.#recordUse(parsed.session);
      }
    }
    return answer.then((first) => this.#repeatOpens(command, first));
  }

  #recordUse(session: number): void {
    const at = this.#clock.now();
    this.#usedAt.delete(session);
    this.#usedAt.set(session, { session, at });
    while (at - this.#usedAt.first!.at >= EVICTS_AFTER_MS) this.#usedAt.delete(this.#usedAt.first!.session);
  }

  #repeatOpens(command: Uint8Array, answer: CommandAnswer): CommandAnswer | Promise<CommandAnswer> {
    if (!isBatch(command) || !Array.isArray(answer)) return isTableFull(answer) ? this.#open(command) : answer;
    const answers = answer as readonly CommandAnswer[];
    if (!answers.some(isTableFull)) return answer;
    const repeated = splitBatch(command).map(async (each, at) =>
      isTableFull(answers[at]!) ? this.#open(each) : answers[at],
    );
    return Promise.all(repeated) as Promise<unknown> as Promise<CommandAnswer>;
  }

  /** Closes a session, and repeats the request. Without an idle session, the client retries after its backoff. */
  async #open(open: Uint8Array): Promise<CommandAnswer> {
    const session = this.#longestIdle();
    if (session === undefined) return NOT_APPLIED;
    this.#closing.add(session);
    try {
      // An ordinary command, whose timestamp 0 does not advance the sessions' time.
      const close = encodeSessionCommand({ type: 'close', stampMs: 0, session });
      // Propose both in the same tick, so that no other client takes the free slot.
      const [, answer] = await Promise.all([this.#propose(close), this.#propose(open)]);
      if (answer.type === 'opened') this.#recordUse(answer.session);
      return isTableFull(answer) ? NOT_APPLIED : answer;
    } finally {
      this.#closing.delete(session);
    }
  }

  #longestIdle(): number | undefined {
    const now = this.#clock.now();
    if (now - (this.#fullSince ??= now) < EVICTS_AFTER_MS) return undefined;
    for (const session of this.#machine.sessionNumbers()) {
      const idleMs = now - (this.#usedAt.get(session)?.at ?? -Infinity);
      if (idleMs >= EVICTS_AFTER_MS && !this.#closing.has(session)) return session;
    }
    return undefined;
  }
}

function isTableFull(answer: CommandAnswer): boolean {
  return answer.type === 'refused' && answer.reason === 'too-many-sessions';
}
