import type { RaftCommand } from '../../src/entries/raft.ts';
import { InvariantViolation } from '../../src/entries/testing.ts';
import type { MembershipChange } from './raft-scenario.ts';
import type { Application, Host } from './raft-simulation.ts';

/** A request that gets one answer. */
export type Request = Extract<RaftCommand, { readonly id: number }>;

/** Checks that every request is answered exactly once, unless its server crashes first. */
export class RequestTracker {
  /** Pending requests by incarnation, so that a crash discards them. */
  readonly #pending = new WeakMap<Application, Map<number, Request>>();
  readonly #changes = new Map<number, MembershipChange>();
  #last = 0;

  /** The id of a new request. */
  next(): number {
    return ++this.#last;
  }

  /** Records a request sent to a node. */
  recordRequest({ application }: Host, request: Request): void {
    let open = this.#pending.get(application);
    if (open === undefined) this.#pending.set(application, (open = new Map()));
    open.set(request.id, request);
    if (request.type === 'changeMembers') this.#changes.set(request.id, request.change);
  }

  /** Records a node's reply, which must match a pending request. */
  recordReply({ id, application }: Host, request: number): void {
    const known = this.#pending.get(application)?.delete(request) === true;
    if (!known) throw new InvariantViolation(`${id} answered request ${request}, which nobody waits for`);
  }

  /** The membership change requested with this id. */
  change(id: number): MembershipChange {
    return this.#changes.get(id)!;
  }

  /** Describes the node's pending requests. */
  unanswered({ id, application }: Host): string[] {
    const open = [...(this.#pending.get(application)?.values() ?? [])];
    return open.map((request) => `${request.type} ${request.id} at ${id}`);
  }
}
