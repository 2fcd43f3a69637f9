import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import type { MemberChange } from './commands.ts';
import type { Dissemination } from './dissemination.ts';
import type { Group } from './group.ts';
import { hasValidStartTime, isLive, sameDetails, supersedes, withState, type Member } from './member.ts';
import type { MemberUpdate } from './messages.ts';
import { createSuspicion, suspicionTimes, type Suspicion } from './suspicion.ts';

/**
 * When a member's name moves to a process at a new address, the old process may still run and must be notified. Each
 * member does so with a small probability, so that about this many notifications are sent in total.
 */
const MOVE_NOTIFIERS = 8;

/**
 * Maintains the records of other members, from gossip, failed probes and timeouts. A record's `run` identifies the
 * member's process and changes on each restart; its `incarnation` is the version of the record within that run.
 */
export class MemberUpdates {
  readonly #group: Group;
  readonly #gossip: Dissemination;

  constructor(group: Group, gossip: Dissemination) {
    this.#group = group;
    this.#gossip = gossip;
  }

  /** When the next suspicion expires, or the next departed member is forgotten. */
  get wakeAt(): number {
    const { members, options } = this.#group;
    return Math.min(members.nextDeadline, (members.oldestDeparted?.goneAt ?? Infinity) + options.forgetAfterMs);
  }

  isLive(name: NodeId): boolean {
    const member = this.#group.members.get(name);
    return member !== undefined && isLive(member);
  }

  /** Applies an update about an unknown member. */
  applyNew(update: MemberUpdate, now: number): void {
    // Do not add a member that has failed or left. It may have been evicted here already, and peers that still remember
    // it would keep adding it back.
    if (isLive(update.member)) this.#add(update, now);
  }

  /** Applies an update about a known member. */
  applyKnown(update: MemberUpdate, known: Member, from: NodeId, now: number): void {
    const { member, accuser } = update;
    if (member.state === known.state && member.incarnation === known.incarnation && member.run === known.run) {
      // Fast path: most updates are duplicates.
      if (accuser !== null) this.#confirmSuspicion(known, accuser, now);
    } else if (supersedes(member, known)) {
      this.#replace(update, known, now);
    } else if (accuser !== null && member.run === known.run && member.incarnation === known.incarnation) {
      this.#confirmSuspicion(known, accuser, now);
    } else if (member.name === from && member !== known && supersedes(known, member)) {
      this.#sendCorrection(member, known);
    }
  }

  /**
   * Sends the current record of a name to a process that reported an outdated record of itself. If another process now
   * has the name, the `namesake` output asks the host to deliver the record to the old address.
   */
  #sendCorrection({ name, run, address }: Member, known: Member): void {
    const message = { type: 'gossip', updates: [this.#group.members.latestUpdate(name)!], events: [] } as const;
    this.#group.send(name, message);
    if (run !== known.run && address !== null && address !== known.address)
      this.#group.output({ type: 'namesake', name, address, message });
  }

  /** Suspects a member after a failed probe, unless it has restarted since. */
  suspect(name: NodeId, run: string, now: number): void {
    const member = this.#group.members.get(name);
    if (member?.run !== run || !isLive(member)) return;
    this.#group.counters.accused++;
    const accuser = this.#group.self.name;
    if (member.state === 'suspect') return this.#confirmSuspicion(member, accuser, now);
    const suspect = withState(member, 'suspect');
    this.#storeAndGossip({ member: suspect, accuser }, now);
    this.#group.output({ type: 'suspected', member: suspect });
  }

  /** Declares members failed whose suspicion has expired, and forgets departed members after `forgetAfterMs`. */
  expire(now: number): void {
    const { members, options } = this.#group;
    if (members.nextDeadline <= now) {
      for (const member of members.takeExpired(now)) {
        const failed = withState(member, 'failed');
        this.#storeAndGossip({ member: failed, accuser: null }, now);
        this.#group.output({ type: 'failed', member: failed });
      }
    }
    for (let oldest = members.oldestDeparted; oldest !== null; oldest = members.oldestDeparted) {
      if (oldest.goneAt + options.forgetAfterMs > now) break;
      this.#forget(oldest.name);
    }
  }

  #add(update: MemberUpdate, now: number): void {
    const { member } = update;
    const { counters, members, options } = this.#group;
    if (!hasValidStartTime(member.run)) return void counters.badRuns++;
    if (!this.#ensureCapacity()) {
      if (counters.refused++ === 0)
        this.#group.output({ type: 'refused', name: member.name, limit: options.maxMembers });
      return;
    }
    members.add(update, this.#newSuspicion(update, now));
    this.#gossip.enqueueNew(update, now);
    this.#group.output({ type: 'joined', member });
    if (member.state === 'suspect') this.#group.output({ type: 'suspected', member });
  }

  /** Evicts the oldest departed member if the table is full. Returns whether a slot is free. */
  #ensureCapacity(): boolean {
    const { members, options } = this.#group;
    if (members.size + 1 < options.maxMembers) return true;
    const { oldestDeparted } = members;
    if (oldestDeparted !== null) this.#forget(oldestDeparted.name);
    return oldestDeparted !== null;
  }

  #forget(name: NodeId): void {
    const { members } = this.#group;
    const member = members.get(name)!;
    members.delete(name);
    this.#gossip.drop(name);
    this.#group.output({ type: 'forgotten', member });
  }

  #replace(update: MemberUpdate, known: Member, now: number): void {
    const { member } = update;
    const { members, random } = this.#group;
    // If the previous holder of the name is still running, notify it at its old address.
    const hasMoved = member.run !== known.run && known.state === 'alive' && member.address !== known.address;
    if (hasMoved && nextRandom(random) * members.liveCount < MOVE_NOTIFIERS)
      this.#group.send(known.name, { type: 'gossip', updates: [update], events: [] });
    this.#storeAndGossip(update, now);
    for (const type of eventsForChange(known, member)) this.#group.output({ type, member });
  }

  /** Records an independent confirmation of a suspicion. */
  #confirmSuspicion(member: Member, accuser: NodeId, now: number): void {
    const suspicion = this.#group.members.suspicion(member.name);
    if (suspicion === null || suspicion.accusers.length > suspicion.confirmations) return;
    if (suspicion.accusers.includes(accuser)) return;
    const update = { member, accuser };
    this.#group.members.set(update, createSuspicion(suspicion, suspicion.since, [...suspicion.accusers, accuser]), now);
    this.#gossip.enqueue(update, now);
  }

  /** Stores an update and gossips it. */
  #storeAndGossip(update: MemberUpdate, now: number): void {
    this.#group.members.set(update, this.#newSuspicion(update, now), now);
    this.#gossip.enqueue(update, now);
  }

  /** The new suspicion for a `suspect` update; `null` for other updates. */
  #newSuspicion({ member, accuser }: MemberUpdate, now: number): Suspicion | null {
    const { size, options } = this.#group;
    return member.state === 'suspect' ? createSuspicion(suspicionTimes(size, options), now, [accuser!]) : null;
  }
}

/** The events to emit when a member's record changes. */
function eventsForChange(before: Member, after: Member): MemberChange['type'][] {
  const change = eventForStateChange(before, after);
  if (change === 'restarted' && before.state !== 'alive' && after.state === 'alive') return [change, 'recovered'];
  // One update can change both the state and the address or metadata.
  const isSameRun = before.run === after.run && before.state !== 'left' && isLive(after);
  const isUpdated = isSameRun && !sameDetails(before, after);
  if (change === null) return isUpdated ? ['updated'] : [];
  return isUpdated ? [change, 'updated'] : [change];
}

function eventForStateChange(before: Member, after: Member): MemberChange['type'] | null {
  if (after.state === 'left') return before.state === 'left' ? null : 'left';
  if (after.state === 'failed') return isLive(before) ? 'failed' : null;
  if (before.state === 'left') return 'joined';
  if (before.run !== after.run) return 'restarted';
  if (after.state === 'suspect') return before.state === 'suspect' ? null : 'suspected';
  return before.state === 'alive' ? null : 'recovered';
}
