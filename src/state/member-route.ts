import type { NodeId } from '../core/index.js';
import type { CallOptions } from '../host/index.js';
import { LeaderRoute, type LeaderRouteOptions, type SessionAnswer } from '../host/sessions.js';
import type { CallResult } from './call-result.js';

/** What a caller needs of a `LeaderRoute`. */
export type Route = Pick<LeaderRoute<CallResult>, 'propose' | 'ask' | 'leader' | 'problems'>;

/**
 * The way from a member to the leader. A `LeaderRoute` learns of members from others that it knows, but a member that joins knows none,
 * and those of an old one may all be gone. So this one goes by the members in the log.
 */
export class MemberRoute implements Route {
  readonly #options: Omit<LeaderRouteOptions, 'members'>;
  #route: LeaderRoute<CallResult>;
  #sentBefore = 0;

  constructor(options: Omit<LeaderRouteOptions, 'members'>, others: readonly NodeId[]) {
    this.#options = options;
    this.#route = this.#routeTo(others);
  }

  #routeTo(others: readonly NodeId[]): LeaderRoute<CallResult> {
    return new LeaderRoute({ ...this.#options, members: [this.#options.transport.id, ...others] });
  }

  /** Takes the other members as they are now. */
  follow(others: readonly NodeId[]): void {
    const known = this.#route.members;
    if (others.every((id) => known.includes(id))) return;
    this.#sentBefore = this.sentToOthers + 1; // what is under way may yet be sent on
    this.#route = this.#routeTo(others);
  }

  /** Grows when a request may have gone to a member of another process. */
  get sentToOthers(): number {
    return this.#sentBefore + this.#route.sentToOthers;
  }

  get leader(): NodeId {
    return this.#route.leader;
  }

  get problems(): string[] {
    return this.#route.problems;
  }

  propose(command: Uint8Array, options?: CallOptions): Promise<SessionAnswer<CallResult>> {
    return this.#route.propose(command, options);
  }

  ask(body: unknown, signal?: AbortSignal, timeoutMs?: number): Promise<unknown> {
    return this.#route.ask(body, signal, timeoutMs);
  }
}
