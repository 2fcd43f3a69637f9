/**
 * One member's table of all other members: the live ones in probe order, the suspected ones with their deadlines, and
 * the ones that failed or left.
 */
import { EventQueue } from '../../core/collections/event-queue.ts';
import { LinkedMap } from '../../core/collections/linked-map.ts';
import type { NodeId } from '../../core/node-id.ts';
import { nextRandom, type RandomState } from '../../core/random.ts';
import { differenceOf, Digest, nameHashOf } from './digest.ts';
import { isLive, type Member } from './member.ts';
import type { MemberUpdate } from './messages.ts';
import { deadlineOf, type Suspicion } from './suspicion.ts';

/** What this member knows about another member. @group Machine */
export interface KnownMember {
  readonly update: MemberUpdate;
  /** The active suspicion, while the member is suspected. */
  readonly suspicion: Suspicion | null;
  /** When the member failed or left, on the local clock; `Infinity` while it is alive or suspected. */
  readonly goneAt: number;
}

/** A suspected member. */
interface Suspect {
  readonly update: MemberUpdate;
  readonly suspicion: Suspicion;
  /** When the member is declared failed, unless it refutes the suspicion. */
  readonly deadline: number;
  /** The suspicion was cleared or replaced, so this deadline is stale. */
  isStale: boolean;
}

/** A member that has failed or left. */
interface DepartedMember {
  update: MemberUpdate;
  readonly goneAt: number;
}

/**
 * Cancelled suspicion deadlines stay in the timer queue (lazy deletion). The queue is compacted once they outnumber the
 * active deadlines by this much.
 */
const MAX_STALE = 64;

/**
 * All other members. Operations take constant time, except those on deadlines, which take O(log n).
 *
 * Live members are in one array. Members before the cursor were probed in this round; the next target is drawn from the
 * rest. So each round is shuffled at no cost, and new members are probed in the round in which they join.
 *
 * A healthy member costs its record and three numbers, so a simulation of 10,000 members can hold its 100 million
 * entries.
 */
export class MemberTable {
  readonly #liveMembers: Member[] = [];
  /** The index of each member in `#liveMembers`. Not a `Map`, which is slower to look up a freshly decoded string. */
  readonly #indexes = Object.create(null) as Record<NodeId, number>;
  #cursor: number;
  readonly #suspects = new Map<NodeId, Suspect>();
  readonly #departedMembers = new LinkedMap<NodeId, DepartedMember>();
  readonly #deadlines = new EventQueue<Suspect>();
  /** The digest of the live members. Built on first use, then updated incrementally. */
  #digest: Digest | null = null;

  /** @param timers - the deadlines of suspected members, under the key `suspect <name>` */
  constructor(members: readonly KnownMember[], cursor: number, timers: Readonly<Record<string, number>>) {
    for (const { update, suspicion, goneAt } of members) {
      const { name } = update.member;
      if (goneAt === Infinity) this.#addLive(update.member);
      else this.#departedMembers.set(name, { update, goneAt });
      if (suspicion !== null)
        this.#addSuspect({ update, suspicion, deadline: timers[`suspect ${name}`]!, isStale: false });
    }
    this.#cursor = cursor;
  }

  get size(): number {
    return this.#liveMembers.length + this.#departedMembers.size;
  }

  /** How many others are alive or suspected. */
  get liveCount(): number {
    return this.#liveMembers.length;
  }

  get(name: NodeId): Member | undefined {
    const index = this.#indexes[name];
    return index === undefined ? this.#departedMembers.get(name)?.update.member : this.#liveMembers[index];
  }

  latestUpdate(name: NodeId): MemberUpdate | undefined {
    const member = this.get(name);
    return this.updateIfNotAlive(name) ?? (member && { member, accuser: null });
  }

  /** The latest update about a member that is suspected, has failed or has left. */
  updateIfNotAlive(name: NodeId): MemberUpdate | undefined {
    return (this.#suspects.get(name) ?? this.#departedMembers.get(name))?.update;
  }

  suspicion(name: NodeId): Suspicion | null {
    return this.#suspects.get(name)?.suspicion ?? null;
  }

  /** All members, in the same order as in `state()`, so that a restored table iterates identically. */
  *members(): Generator<Member, void> {
    yield* this.departedMembers();
    yield* this.#liveMembers;
  }

  /** The members that failed or left, oldest first. */
  *departedMembers(): Generator<Member, void> {
    for (const { update } of this.#departedMembers.values()) yield update.member;
  }

  /** The digest of the live members and `self`. O(n) on the first call. */
  digest(self: Member | null, buckets: number): Uint8Array {
    const digest = (this.#digest ??= new Digest(this.#liveMembers));
    if (self === null) return digest.bytes(buckets);
    digest.toggle(self);
    const bytes = digest.bytes(buckets);
    digest.toggle(self);
    return bytes;
  }

  /** The members in the buckets where two digests differ; `null` if the digests are equal. */
  differing(a: Uint8Array, b: Uint8Array): Member[] | null {
    const differs = differenceOf(a, b);
    if (differs === null) return null;
    const digest = (this.#digest ??= new Digest(this.#liveMembers));
    const departed = [...this.departedMembers()].filter((member) => differs(nameHashOf(member)));
    return departed.concat(this.#liveMembers.filter((_, index) => differs(digest.bucketAt(index))));
  }

  /** Extends all suspicion deadlines by `ms`, the time for which this process was paused. */
  extendDeadlines(ms: number): void {
    for (const { update, suspicion } of Array.from(this.#suspects.values())) {
      this.#addSuspect(createSuspect(update, { ...suspicion, since: suspicion.since + ms }));
    }
  }

  /** The earliest suspicion deadline. */
  get nextDeadline(): number {
    const queue = this.#deadlines;
    while (queue.next?.isStale === true) queue.take();
    return queue.nextAt;
  }

  /** Clears the expired suspicions, and returns their members in deadline order. */
  takeExpired(now: number): Member[] {
    const due: Suspect[] = [];
    while (this.nextDeadline <= now) {
      const suspect = this.#deadlines.take()!;
      due.push(suspect);
      this.#clearSuspicion(suspect.update.member.name);
    }
    // Break ties by name: a restored table may queue equal deadlines in another order.
    due.sort((a, b) => a.deadline - b.deadline || (a.update.member.name < b.update.member.name ? -1 : 1));
    return due.map(({ update }) => update.member);
  }

  /** The member that failed or left longest ago. */
  get oldestDeparted(): { readonly name: NodeId; readonly goneAt: number } | null {
    const { first } = this.#departedMembers;
    return first === undefined ? null : { name: first.update.member.name, goneAt: first.goneAt };
  }

  /** Adds a live member that is not in the table yet. */
  add(update: MemberUpdate, suspicion: Suspicion | null): void {
    if (suspicion !== null) this.#addSuspect(createSuspect(update, suspicion));
    this.#addLive(update.member);
  }

  /** Replaces a member's record and suspicion. */
  set(update: MemberUpdate, suspicion: Suspicion | null, now: number): void {
    const { member } = update;
    const { name } = member;
    if (suspicion !== null) this.#addSuspect(createSuspect(update, suspicion));
    else this.#clearSuspicion(name);
    const index = this.#indexes[name];
    if (!isLive(member)) {
      const known = this.#departedMembers.get(name);
      if (known === undefined) this.#departedMembers.set(name, { update, goneAt: now });
      else known.update = update;
      if (index !== undefined) this.#removeLive(name, index);
    } else if (index === undefined) {
      this.#departedMembers.delete(name);
      this.#addLive(member);
    } else {
      const known = this.#liveMembers[index]!;
      this.#liveMembers[index] = member;
      if (member.incarnation === known.incarnation && member.run === known.run) return;
      this.#digest?.toggle(known);
      this.#digest?.toggle(member);
    }
  }

  delete(name: NodeId): void {
    const index = this.#indexes[name];
    if (index !== undefined) this.#removeLive(name, index);
    this.#clearSuspicion(name);
    this.#departedMembers.delete(name);
  }

  /** The next member to probe; `undefined` if no other member is alive. */
  nextProbeTarget(random: RandomState): Member | undefined {
    const { length } = this.#liveMembers;
    if (length === 0) return undefined;
    if (this.#cursor >= length) this.#cursor = 0;
    const drawn = this.#cursor + Math.floor(nextRandom(random) * (length - this.#cursor));
    this.#swap(drawn, this.#cursor);
    return this.#liveMembers[this.#cursor++];
  }

  /** Picks up to `count` distinct live members at random, excluding `excludedName`. */
  sample(count: number, random: RandomState, excludedName: NodeId | null = null): Member[] {
    const { length } = this.#liveMembers;
    const found: Member[] = [];
    const excluded = excludedName === null ? undefined : this.#indexes[excludedName];
    const limit = Math.min(count, length - (excluded === undefined ? 0 : 1));
    // Draw at random first. After too many duplicates, as in a small group, scan from the last index.
    for (let index = 0, tries = 0; found.length < limit; tries++) {
      index = tries < 2 * count ? Math.floor(nextRandom(random) * length) : (index + 1) % length;
      const member = this.#liveMembers[index]!;
      if (index !== excluded && !found.includes(member)) found.push(member);
    }
    return found;
  }

  state(): { members: KnownMember[]; cursor: number; timers: Record<string, number> } {
    const departed = Array.from(this.#departedMembers.values(), (known) => ({ ...known, suspicion: null }));
    const timers: Record<string, number> = {};
    const live = this.#liveMembers.map((member): KnownMember => {
      const suspect = this.#suspects.get(member.name);
      if (suspect === undefined) return { update: { member, accuser: null }, suspicion: null, goneAt: Infinity };
      timers[`suspect ${member.name}`] = suspect.deadline;
      return { update: suspect.update, suspicion: suspect.suspicion, goneAt: Infinity };
    });
    return { members: [...departed, ...live], cursor: this.#cursor, timers };
  }

  #addSuspect(suspect: Suspect): void {
    const { name } = suspect.update.member;
    const previousSuspicion = this.#suspects.get(name);
    if (previousSuspicion !== undefined) previousSuspicion.isStale = true;
    this.#suspects.set(name, suspect);
    this.#deadlines.add(suspect.deadline, suspect);
    if (this.#deadlines.size > 2 * this.#suspects.size + MAX_STALE) this.#deadlines.retain(({ isStale }) => !isStale);
  }

  /** Ends the suspicion of a member. */
  #clearSuspicion(name: NodeId): void {
    const suspect = this.#suspects.get(name);
    if (suspect === undefined) return;
    suspect.isStale = true;
    this.#suspects.delete(name);
  }

  #addLive(member: Member): void {
    this.#indexes[member.name] = this.#liveMembers.length;
    this.#digest?.add(member, this.#liveMembers.length);
    this.#liveMembers.push(member);
  }

  #removeLive(name: NodeId, index: number): void {
    this.#digest?.toggle(this.#liveMembers[index]!);
    // Fill the slot with the last probed member, so that exactly the probed members stay before the cursor.
    let last = index;
    if (index < this.#cursor) this.#swap(index, (last = --this.#cursor));
    this.#swap(last, this.#liveMembers.length - 1);
    this.#liveMembers.pop();
    delete this.#indexes[name];
  }

  #swap(a: number, b: number): void {
    if (a === b) return;
    const first = this.#liveMembers[a]!;
    const second = this.#liveMembers[b]!;
    this.#liveMembers[a] = second;
    this.#liveMembers[b] = first;
    this.#indexes[second.name] = a;
    this.#indexes[first.name] = b;
    this.#digest?.swap(a, b);
  }
}

function createSuspect(update: MemberUpdate, suspicion: Suspicion): Suspect {
  return { update, suspicion, deadline: deadlineOf(suspicion), isStale: false };
}
