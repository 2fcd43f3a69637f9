import { encodeSessionCommand } from '../sessions/session-command.ts';
import { isBatch, splitBatch } from './batch.ts';
import type { CommandAnswer } from './call-result.ts';
import type { CollectionMachine } from './machine.ts';
import { NOT_APPLIED } from './updates/update-log.ts';

/**
 * Makes space in a full session table. Pages and serverless functions leave without closing their sessions, so a new
 * client takes the place of the session that has been idle longest. If that client is still there, it opens another.
 */
export class SessionEviction {
  readonly #machine: Pick<CollectionMachine, 'sessionNumbers'>;
  readonly #propose: (command: Uint8Array) => Promise<CommandAnswer>;
  /** The sessions that are being closed, so that concurrent requests each free a slot of their own. */
  readonly #closing = new Set<number>();

  constructor(
    machine: Pick<CollectionMachine, 'sessionNumbers'>,
    propose: (command: Uint8Array) => Promise<CommandAnswer>,
  ) {
    this.#machine = machine;
    this.#propose = propose;
  }

  /** Returns the answer to a command or batch, after repeating each request for a session that found the table full. */
  overcome(command: Uint8Array, answer: CommandAnswer): CommandAnswer | Promise<CommandAnswer> {
    if (!isBatch(command) || !Array.isArray(answer)) return isTableFull(answer) ? this.#open(command) : answer;
    const answers = answer as readonly CommandAnswer[];
    if (!answers.some(isTableFull)) return answer;
    const repeated = splitBatch(command).map(async (each, at) =>
      isTableFull(answers[at]!) ? this.#open(each) : answers[at],
    );
    return Promise.all(repeated) as Promise<unknown> as Promise<CommandAnswer>;
  }

  /** Closes a session, and repeats the request. If the table is full again, the client retries after its backoff. */
  async #open(open: Uint8Array): Promise<CommandAnswer> {
    const session = this.#longestIdle();
    if (session === undefined) return NOT_APPLIED;
    this.#closing.add(session);
    try {
      // An ordinary command, whose timestamp 0 does not advance the sessions' time.
      const close = encodeSessionCommand({ type: 'close', stampMs: 0, session });
      // Propose both in the same tick, so that no other client takes the free slot.
      const [, answer] = await Promise.all([this.#propose(close), this.#propose(open)]);
      return isTableFull(answer) ? NOT_APPLIED : answer;
    } finally {
      this.#closing.delete(session);
    }
  }

  #longestIdle(): number | undefined {
    for (const session of this.#machine.sessionNumbers()) if (!this.#closing.has(session)) return session;
    return undefined;
  }
}

function isTableFull(answer: CommandAnswer): boolean {
  return answer.type === 'refused' && answer.reason === 'too-many-sessions';
}
