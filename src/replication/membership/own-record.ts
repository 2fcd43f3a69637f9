import type { NodeId } from '../../base/core/node-id.js';
import { formatGpid, parseGpidFields } from '../../base/id/gpid.js';
import type { Dissemination } from './dissemination.js';
import type { Group } from './group.js';
import { contradicts, isLiving, isNewerRun, MAX_INCARNATION, startOf, supersedes, type Member } from './member.js';

/** The callbacks from {@link OwnRecord} to its machine. */
export interface OwnRecordHost {
  /** Resumes participation in the group. */
  start(now: number): void;
  /** Suspends participation until the other process with this name is gone. */
  pause(now: number): void;
  /** Called when this member refutes a suspicion, which suggests that it is slow. */
  refuted(): void;
}

/** Publishes this member's record, and responds to gossip about this member. */
export class OwnRecord {
  readonly #group: Group;
  readonly #news: Dissemination;
  readonly #host: OwnRecordHost;

  constructor(group: Group, news: Dissemination, host: OwnRecordHost) {
    this.#group = group;
    this.#news = news;
    this.#host = host;
  }

  /** Updates this member's record and gossips it. */
  say(news: Partial<Member>, now: number): void {
    this.#news.pass({ member: this.#group.renew(news), accuser: null }, now);
  }

  /** Sends this member's current record to a peer that has an outdated record. */
  introduce(to: NodeId): void {
    this.#group.send(to, { type: 'gossip', updates: [{ member: this.#group.self, accuser: null }], events: [] });
  }

  /** Handles a received record with this member's name. */
  learn(said: Member, from: NodeId, now: number): void {
    const { self, standing } = this.#group;
    if (said.run === self.run) {
      if (standing !== 'member') return;
      if (supersedes(said, self) || contradicts(said, self)) this.#refute(said, now);
      else if (said.state !== 'alive') this.introduce(from); // the sender missed the refutation
    } else if (!isNewerRun(said.run, self.run)) {
      if (standing === 'member') this.introduce(from);
    } else if (!isLiving(said) || (said.address !== null && said.address === self.address)) {
      this.#succeed(said, now); // two processes cannot have one address, so the other one is gone
    } else if (standing === 'member') {
      // A leaving member is not displaced: it has given up its name, and must keep running until it has departed.
      this.#group.standing = 'displaced';
      this.#host.pause(now);
      this.#group.output({ type: 'conflict', member: said });
    }
  }

  #refute(said: Member, now: number): void {
    const { incarnation } = said;
    this.#group.counters.refuted++;
    this.#host.refuted();
    if (incarnation >= MAX_INCARNATION) return this.#succeed(said, now); // peers reject higher incarnations
    this.#group.self = { ...this.#group.self, incarnation };
    this.say({ state: 'alive' }, now);
    this.#news.hurry(now);
  }

  /**
   * Dates this run after another run of the same name, for example a predecessor that seems newer because the clock was
   * set back.
   */
  #succeed({ run }: Member, now: number): void {
    if (this.#group.standing === 'displaced') {
      this.#group.standing = 'member';
      this.#host.start(now);
    }
    const gpid = { ...parseGpidFields(this.#group.self.run), startTimeUs: startOf(run)! + 1 };
    this.say({ run: formatGpid(gpid) }, now);
  }
}
