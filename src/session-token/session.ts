import { OverloadedError } from '../core/index.js';
import { formatToken, joinTokens, MAX_SHARDS, parseToken, retiredIn, type SessionToken } from './token.js';

/**
 * The client's end: what one user, browser or job has seen so far. Send `token` with each call, reads and writes, and give each token
 * that comes back to `receive`, also that of an error which the service itself answered, such as "not found".
 */
export class Session {
  #seen: SessionToken = {};

  /** What to send: a text for {@link parseToken}; empty before the first answer. */
  get token(): string {
    return Object.keys(this.#seen).length === 0 ? '' : formatToken(this.#seen);
  }

  /**
   * Takes the token of an answer in. Answers may come in any order: a session never goes back. It drops shards that the answer
   * calls retired, which no replica would wait for.
   *
   * @throws MalformedError for what is not a token
   * @throws OverloadedError when the session has then seen more than 1000 shards: begin another one
   */
  receive(token: string): void {
    const seen = new Map(Object.entries(joinTokens(this.#seen, parseToken(token))));
    for (const shard of retiredIn(token)) seen.delete(shard);
    if (seen.size > MAX_SHARDS) throw new OverloadedError('the shards of a session', MAX_SHARDS);
    this.#seen = Object.fromEntries(seen);
  }
}
