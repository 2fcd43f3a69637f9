import type { NodeId } from '../../core/node-id.ts';
import { formatGpid, parseGpidFields } from '../../id/gpid.ts';
import type { Dissemination } from './dissemination.ts';
import type { Group } from './group.ts';
import { contradicts, isLive, isNewerRun, MAX_INCARNATION, startTimeOf, supersedes, type Member } from './member.ts';

/** The callbacks from {@link OwnRecord} to its machine. */
export interface OwnRecordHost {
  /** Resumes participation in the group. */
  start(now: number): void;
  /** Suspends participation until the other process with this name is gone. */
  pause(now: number): void;
  /**
   * Called when this member refutes a suspicion against itself. Having been suspected is a sign that this process is
   * slow.
   */
  refuted(): void;
}

/**
 * Publishes this member's record, and responds to gossip about this member. A record's `run` is the id of its process,
 * which includes the start time. If a newer live process has the same name, this member's status becomes
 * `displaced`.
 */
export class OwnRecord {
  readonly #group: Group;
  readonly #gossip: Dissemination;
  readonly #host: OwnRecordHost;

  constructor(group: Group, gossip: Dissemination, host: OwnRecordHost) {
    this.#group = group;
    this.#gossip = gossip;
    this.#host = host;
  }

  /** Updates this member's record and gossips it. */
  publish(changes: Partial<Member>, now: number): void {
    this.#gossip.enqueue({ member: this.#group.updateSelf(changes), accuser: null }, now);
  }

  /** Sends this member's current record to a peer that has an outdated record. */
  sendTo(to: NodeId): void {
    this.#group.send(to, { type: 'gossip', updates: [{ member: this.#group.self, accuser: null }], events: [] });
  }

  /** Handles a received record with this member's name. */
  receive(received: Member, from: NodeId, now: number): void {
    const { self, status } = this.#group;
    if (received.run === self.run) {
      if (status !== 'member') return;
      if (supersedes(received, self) || contradicts(received, self)) this.#refute(received, now);
      else if (received.state !== 'alive') this.sendTo(from); // the sender missed the refutation
    } else if (!isNewerRun(received.run, self.run)) {
      if (status === 'member') this.sendTo(from);
    } else if (!isLive(received) || (received.address !== null && received.address === self.address)) {
      this.#supersede(received, now); // two processes cannot have one address, so the other one is gone
    } else if (status === 'member') {
      // A newer live process has this name, so suspend this member. A leaving member skips this: it no longer claims
      // the name, and must keep running to finish its departure.
      this.#group.status = 'displaced';
      this.#host.pause(now);
      this.#group.output({ type: 'conflict', member: received });
    }
  }

  #refute(received: Member, now: number): void {
    const { incarnation } = received;
    this.#group.counters.refuted++;
    this.#host.refuted();
    if (incarnation >= MAX_INCARNATION) return this.#supersede(received, now); // peers reject higher incarnations
    this.#group.self = { ...this.#group.self, incarnation };
    this.publish({ state: 'alive' }, now);
    this.#gossip.gossipNow(now);
  }

  /**
   * Changes the start time in this process's id to just after that of `run`, so that this member's record wins. Needed,
   * for example, if a predecessor seems newer because the clock was set back.
   */
  #supersede({ run }: Member, now: number): void {
    if (this.#group.status === 'displaced') {
      this.#group.status = 'member';
      this.#host.start(now);
    }
    const gpid = { ...parseGpidFields(this.#group.self.run), startTimeUs: startTimeOf(run)! + 1 };
    this.publish({ run: formatGpid(gpid) }, now);
  }
}
