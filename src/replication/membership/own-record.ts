import type { NodeId } from '../../base/core/node-id.js';
import { formatGpid, parseGpidFields } from '../../base/id/gpid.js';
import type { Dissemination } from './dissemination.js';
import type { Group } from './group.js';
import { contradicts, isLiving, isNewerRun, MAX_INCARNATION, startOf, supersedes, type Member } from './member.js';

/** What {@link OwnRecord} needs of its machine. */
export interface OwnRecordHost {
  /** This member takes part again. */
  start(now: number): void;
  /** This member takes part no more until the other one with its name is gone. */
  pause(now: number): void;
  /** Others suspect this member: it seems to be slow. */
  refuted(): void;
}

/** What this member says of itself, and answers to what others say of it. */
export class OwnRecord {
  readonly #group: Group;
  readonly #news: Dissemination;
  readonly #host: OwnRecordHost;

  constructor(group: Group, news: Dissemination, host: OwnRecordHost) {
    this.#group = group;
    this.#news = news;
    this.#host = host;
  }

  /** Says something new. */
  say(news: Partial<Member>, now: number): void {
    this.#news.pass({ member: this.#group.renew(news), accuser: null }, now);
  }

  /** Tells a member that knows another run of this name which one runs now. */
  introduce(to: NodeId): void {
    this.#group.send(to, { type: 'gossip', updates: [{ member: this.#group.self, accuser: null }], events: [] });
  }

  /** Answers news of this member. */
  learn(said: Member, from: NodeId, now: number): void {
    const { self, standing } = this.#group;
    if (said.run === self.run) {
      if (standing !== 'member') return;
      if (supersedes(said, self) || contradicts(said, self)) this.#refute(said, now);
      else if (said.state !== 'alive') this.introduce(from); // it has not heard the answer to that
    } else if (!isNewerRun(said.run, self.run)) {
      if (standing === 'member') this.introduce(from);
    } else if (!isLiving(said) || (said.address !== null && said.address === self.address)) {
      this.#succeed(said, now); // two processes cannot have one address, so the other one is gone
    } else if (standing === 'member') {
      // A member that leaves has given up its name, and must go on until it has departed.
      this.#group.standing = 'displaced';
      this.#host.pause(now);
      this.#group.output({ type: 'conflict', member: said });
    }
  }

  #refute(said: Member, now: number): void {
    const { incarnation } = said;
    this.#group.counters.refuted++;
    this.#host.refuted();
    if (incarnation >= MAX_INCARNATION) return this.#succeed(said, now); // nothing higher is believed
    this.#group.self = { ...this.#group.self, incarnation };
    this.say({ state: 'alive' }, now);
    this.#news.hurry(now);
  }

  /** An earlier run has a later start, because the clock was set back. This one is dated behind it. */
  #succeed({ run }: Member, now: number): void {
    if (this.#group.standing === 'displaced') {
      this.#group.standing = 'member';
      this.#host.start(now);
    }
    const gpid = { ...parseGpidFields(this.#group.self.run), startTimeUs: startOf(run)! + 1 };
    this.say({ run: formatGpid(gpid) }, now);
  }
}
