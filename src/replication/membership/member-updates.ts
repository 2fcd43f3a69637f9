import type { NodeId } from '../../base/core/node-id.js';
import { nextRandom } from '../../base/core/random.js';
import type { MemberChange } from './commands.js';
import type { Dissemination } from './dissemination.js';
import type { Group } from './group.js';
import { hasStart, isLiving, sameDetails, supersedes, withState, type Member } from './member.js';
import type { MemberUpdate } from './messages.js';
import { suspicionOf, suspicionTimes, type Suspicion } from './suspicion.js';

/** How many members at most tell a former address of a name that it has another one. */
const NOTICES = 8;

/** What this member believes of others: what it hears, what it finds out, and what time brings. */
export class Beliefs {
  readonly #group: Group;
  readonly #news: Dissemination;

  constructor(group: Group, news: Dissemination) {
    this.#group = group;
    this.#news = news;
  }

  /** When the next suspected member has failed, or one is forgotten. */
  get wakeAt(): number {
    const { members, options } = this.#group;
    return Math.min(members.nextDeadline, (members.oldestGone?.goneAt ?? Infinity) + options.forgetAfterMs);
  }

  lives(name: NodeId): boolean {
    const member = this.#group.members.get(name);
    return member !== undefined && isLiving(member);
  }

  /** Takes in news of a member that is not known. */
  meet(update: MemberUpdate, now: number): void {
    // Others may remember those who are gone for longer: they would never be forgotten.
    if (isLiving(update.member)) this.#welcome(update, now);
  }

  /** Updates a known member by the news of another one. */
  revise(update: MemberUpdate, known: Member, from: NodeId, now: number): void {
    const { member, accuser } = update;
    if (member.state === known.state && member.incarnation === known.incarnation && member.run === known.run) {
      // Most news has been heard before.
      if (accuser !== null) this.#confirm(known, accuser, now);
    } else if (supersedes(member, known)) {
      this.#replace(update, known, now);
    } else if (accuser !== null && member.run === known.run && member.incarnation === known.incarnation) {
      this.#confirm(known, accuser, now);
    } else if (member.name === from && member !== known && supersedes(known, member)) {
      this.#correct(member, known);
    }
  }

  /** Tells a process what others think of its name, which it does not know. */
  #correct({ name, run, address }: Member, known: Member): void {
    const message = { type: 'gossip', updates: [this.#group.members.update(name)!], events: [] } as const;
    this.#group.send(name, message);
    if (run !== known.run && address !== null && address !== known.address)
      this.#group.output({ type: 'namesake', name, address, message });
  }

  /** This member suspects another one, in the run that it knows. */
  accuse(name: NodeId, run: string, now: number): void {
    const member = this.#group.members.get(name);
    if (member?.run !== run || !isLiving(member)) return;
    this.#group.counters.accused++;
    const accuser = this.#group.self.name;
    if (member.state === 'suspect') return this.#confirm(member, accuser, now);
    const suspect = withState(member, 'suspect');
    this.#put({ member: suspect, accuser }, now);
    this.#group.output({ type: 'suspected', member: suspect });
  }

  /** Those that are suspected and had all their time have failed. Those who are gone for long are forgotten. */
  expire(now: number): void {
    const { members, options } = this.#group;
    if (members.nextDeadline <= now) {
      for (const member of members.due(now)) {
        const failed = withState(member, 'failed');
        this.#put({ member: failed, accuser: null }, now);
        this.#group.output({ type: 'failed', member: failed });
      }
    }
    for (let gone = members.oldestGone; gone !== null; gone = members.oldestGone) {
      if (gone.goneAt + options.forgetAfterMs > now) break;
      this.#forget(gone.name);
    }
  }

  #welcome(update: MemberUpdate, now: number): void {
    const { member } = update;
    const { counters, members, options } = this.#group;
    if (!hasStart(member.run)) return void counters.badRuns++;
    if (!this.#makeRoom()) {
      if (counters.refused++ === 0)
        this.#group.output({ type: 'refused', name: member.name, limit: options.maxMembers });
      return;
    }
    members.add(update, this.#suspicionBy(update, now));
    this.#news.passFirst(update, now);
    this.#group.output({ type: 'joined', member });
    if (member.state === 'suspect') this.#group.output({ type: 'suspected', member });
  }

  /** Those who are gone leave their place to those who come. */
  #makeRoom(): boolean {
    const { members, options } = this.#group;
    if (members.size + 1 < options.maxMembers) return true;
    const { oldestGone } = members;
    if (oldestGone !== null) this.#forget(oldestGone.name);
    return oldestGone !== null;
  }

  #forget(name: NodeId): void {
    const { members } = this.#group;
    const member = members.get(name)!;
    members.delete(name);
    this.#news.drop(name);
    this.#group.output({ type: 'forgotten', member });
  }

  #replace(update: MemberUpdate, known: Member, now: number): void {
    const { member } = update;
    const { members, random } = this.#group;
    // A process whose name another one has taken learns it at its own address, if it lives.
    const hasMoved = member.run !== known.run && known.state === 'alive' && member.address !== known.address;
    if (hasMoved && nextRandom(random) * members.living < NOTICES)
      this.#group.send(known.name, { type: 'gossip', updates: [update], events: [] });
    this.#put(update, now);
    for (const type of changesOf(known, member)) this.#group.output({ type, member });
  }

  /** Another member suspects the same on its own. */
  #confirm(member: Member, accuser: NodeId, now: number): void {
    const suspicion = this.#group.members.suspicion(member.name);
    if (suspicion === null || suspicion.accusers.length > suspicion.confirmations) return;
    if (suspicion.accusers.includes(accuser)) return;
    const update = { member, accuser };
    this.#group.members.set(update, suspicionOf(suspicion, suspicion.since, [...suspicion.accusers, accuser]), now);
    this.#news.pass(update, now);
  }

  /** Keeps an update, and passes it on. */
  #put(update: MemberUpdate, now: number): void {
    this.#group.members.set(update, this.#suspicionBy(update, now), now);
    this.#news.pass(update, now);
  }

  /** The suspicion that begins with an update, if one does. */
  #suspicionBy({ member, accuser }: MemberUpdate, now: number): Suspicion | null {
    const { size, options } = this.#group;
    return member.state === 'suspect' ? suspicionOf(suspicionTimes(size, options), now, [accuser!]) : null;
  }
}

/** What is to be told of a member, which was `before` and is `now`. */
function changesOf(before: Member, now: Member): MemberChange['type'][] {
  const change = changeOfState(before, now);
  // News of a run that was suspected, or is now, may say more than that.
  const isSameRun = before.run === now.run && before.state !== 'left' && isLiving(now);
  const isUpdated = isSameRun && !sameDetails(before, now);
  if (change === null) return isUpdated ? ['updated'] : [];
  return isUpdated ? [change, 'updated'] : [change];
}

function changeOfState(before: Member, now: Member): MemberChange['type'] | null {
  if (now.state === 'left') return before.state === 'left' ? null : 'left';
  if (now.state === 'failed') return isLiving(before) ? 'failed' : null;
  if (before.state === 'left') return 'joined';
  if (before.run !== now.run) return 'restarted';
  if (now.state === 'suspect') return before.state === 'suspect' ? null : 'suspected';
  return before.state === 'alive' ? null : 'recovered';
}
