import { EventQueue } from '../../base/collections/event-queue.js';
import { LinkedMap } from '../../base/collections/linked-map.js';
import type { NodeId } from '../../base/core/node-id.js';
import { nextRandom, type RandomState } from '../../base/core/random.js';
import { differenceOf, Digest, nameHashOf } from './digest.js';
import { isLiving, type Member } from './member.js';
import type { MemberUpdate } from './messages.js';
import { deadlineOf, type Suspicion } from './suspicion.js';

/** What this member knows about another member. @group Machine */
export interface KnownMember {
  readonly update: MemberUpdate;
  /** The active suspicion, while the member is suspected. */
  readonly suspicion: Suspicion | null;
  /** When the member failed or left, on the local clock; `Infinity` while it is alive or suspected. */
  readonly goneAt: number;
}

/** One that is suspected. */
interface Suspect {
  readonly update: MemberUpdate;
  readonly suspicion: Suspicion;
  /** When it has failed, unless it answers. */
  readonly deadline: number;
  /** Something else is thought of it by now. */
  isOver: boolean;
}

/** One that has failed or left. */
interface Gone {
  update: MemberUpdate;
  readonly goneAt: number;
}

/** The queue is cleaned when it has this many more outdated deadlines than valid ones. */
const MAX_STALE = 64;

/**
 * All other members. Constant time for each call, but for deadlines, which take O(log n).
 *
 * The living stand in one list. Those before the cursor were probed in this round; the next one is drawn from those behind it. So each
 * round has a new random order at no cost, and new members are probed in the round in which they join.
 *
 * One that is well takes its record and three numbers, so that simulations of 10,000 members have room for 100 million.
 */
export class MemberTable {
  readonly #living: Member[] = [];
  /** Where each of the living stands. Not a `Map`, which is slower to find a name that was just decoded. */
  readonly #places = Object.create(null) as Record<NodeId, number>;
  #cursor: number;
  readonly #suspects = new Map<NodeId, Suspect>();
  readonly #gone = new LinkedMap<NodeId, Gone>();
  readonly #deadlines = new EventQueue<Suspect>();
  /** Of the living; kept up to date once it was asked for. */
  #digest: Digest | null = null;

  /** @param timers - when those that are suspected have failed, under their names behind `suspect ` */
  constructor(members: readonly KnownMember[], cursor: number, timers: Readonly<Record<string, number>>) {
    for (const { update, suspicion, goneAt } of members) {
      const { name } = update.member;
      if (goneAt === Infinity) this.#enter(update.member);
      else this.#gone.set(name, { update, goneAt });
      if (suspicion !== null) this.#suspect({ update, suspicion, deadline: timers[`suspect ${name}`]!, isOver: false });
    }
    this.#cursor = cursor;
  }

  get size(): number {
    return this.#living.length + this.#gone.size;
  }

  /** How many others are alive or suspected. */
  get living(): number {
    return this.#living.length;
  }

  /** How many others have failed or left. */
  get gone(): number {
    return this.#gone.size;
  }

  get(name: NodeId): Member | undefined {
    const place = this.#places[name];
    return place === undefined ? this.#gone.get(name)?.update.member : this.#living[place];
  }

  update(name: NodeId): MemberUpdate | undefined {
    const member = this.get(name);
    return this.accusation(name) ?? (member && { member, accuser: null });
  }

  /** What is said of a member that is suspected or gone. */
  accusation(name: NodeId): MemberUpdate | undefined {
    return (this.#suspects.get(name) ?? this.#gone.get(name))?.update;
  }

  suspicion(name: NodeId): Suspicion | null {
    return this.#suspects.get(name)?.suspicion ?? null;
  }

  /** All, in the order of their state: a copy of this table has the same. */
  *members(): Generator<Member, void> {
    yield* this.goneMembers();
    yield* this.#living;
  }

  /** Those that failed or left, in the order in which they did. */
  *goneMembers(): Generator<Member, void> {
    for (const { update } of this.#gone.values()) yield update.member;
  }

  /** What is known of those that live, this member among them, in so many parts. O(n) the first time. */
  digest(self: Member | null, parts: number): Uint8Array {
    const digest = (this.#digest ??= new Digest(this.#living));
    if (self === null) return digest.bytes(parts);
    digest.toggle(self);
    const bytes = digest.bytes(parts);
    digest.toggle(self);
    return bytes;
  }

  /** All whose parts of two digests differ; `null` when the digests are equal. */
  differing(a: Uint8Array, b: Uint8Array): Member[] | null {
    const differs = differenceOf(a, b);
    if (differs === null) return null;
    const digest = (this.#digest ??= new Digest(this.#living));
    const gone = [...this.goneMembers()].filter((member) => differs(nameHashOf(member)));
    return gone.concat(this.#living.filter((_, place) => differs(digest.partAt(place))));
  }

  /** This process stood still for so long: those that are suspected have as much time more to answer. */
  excuse(ms: number): void {
    for (const { update, suspicion } of Array.from(this.#suspects.values())) {
      this.#suspect(suspectOf(update, { ...suspicion, since: suspicion.since + ms }));
    }
  }

  /** When the next suspected member has failed. */
  get nextDeadline(): number {
    const queue = this.#deadlines;
    while (queue.next?.isOver === true) queue.take();
    return queue.nextAt;
  }

  /** The suspected members that had all their time, in the order in which it ended. They are suspected no more. */
  due(now: number): Member[] {
    const due: Suspect[] = [];
    while (this.nextDeadline <= now) {
      const suspect = this.#deadlines.take()!;
      due.push(suspect);
      this.#clear(suspect.update.member.name);
    }
    // Copies of this table may have others of equal time in another order.
    due.sort((a, b) => a.deadline - b.deadline || (a.update.member.name < b.update.member.name ? -1 : 1));
    return due.map(({ update }) => update.member);
  }

  /** The one that failed or left first. */
  get oldestGone(): { readonly name: NodeId; readonly goneAt: number } | null {
    const { first } = this.#gone;
    return first === undefined ? null : { name: first.update.member.name, goneAt: first.goneAt };
  }

  /** Adds a living member that is not known. */
  add(update: MemberUpdate, suspicion: Suspicion | null): void {
    if (suspicion !== null) this.#suspect(suspectOf(update, suspicion));
    this.#enter(update.member);
  }

  /** Puts what is known of a member in place of what was. */
  set(update: MemberUpdate, suspicion: Suspicion | null, now: number): void {
    const { member } = update;
    const { name } = member;
    if (suspicion !== null) this.#suspect(suspectOf(update, suspicion));
    else this.#clear(name);
    const place = this.#places[name];
    if (!isLiving(member)) {
      const known = this.#gone.get(name);
      if (known === undefined) this.#gone.set(name, { update, goneAt: now });
      else known.update = update;
      if (place !== undefined) this.#leave(name, place);
    } else if (place === undefined) {
      this.#gone.delete(name);
      this.#enter(member);
    } else {
      const known = this.#living[place]!;
      this.#living[place] = member;
      if (member.incarnation === known.incarnation && member.run === known.run) return;
      this.#digest?.toggle(known);
      this.#digest?.toggle(member);
    }
  }

  delete(name: NodeId): void {
    const place = this.#places[name];
    if (place !== undefined) this.#leave(name, place);
    this.#clear(name);
    this.#gone.delete(name);
  }

  /** The next member to probe; `undefined` when nobody else lives. */
  next(random: RandomState): Member | undefined {
    const { length } = this.#living;
    if (length === 0) return undefined;
    if (this.#cursor >= length) this.#cursor = 0;
    const drawn = this.#cursor + Math.floor(nextRandom(random) * (length - this.#cursor));
    this.#swap(drawn, this.#cursor);
    return this.#living[this.#cursor++];
  }

  /** Some of the living, drawn at random: as many as asked for, if there are as many besides the one that is left out. */
  some(count: number, random: RandomState, without: NodeId | null = null): Member[] {
    const { length } = this.#living;
    const found: Member[] = [];
    const left = without === null ? undefined : this.#places[without];
    const most = Math.min(count, length - (left === undefined ? 0 : 1));
    // Few of many are drawn until they differ; of few, those that follow one that is drawn.
    for (let place = 0, tries = 0; found.length < most; tries++) {
      place = tries < 2 * count ? Math.floor(nextRandom(random) * length) : (place + 1) % length;
      const member = this.#living[place]!;
      if (place !== left && !found.includes(member)) found.push(member);
    }
    return found;
  }

  state(): { members: KnownMember[]; cursor: number; timers: Record<string, number> } {
    const gone = Array.from(this.#gone.values(), (known) => ({ ...known, suspicion: null }));
    const timers: Record<string, number> = {};
    const living = this.#living.map((member): KnownMember => {
      const suspect = this.#suspects.get(member.name);
      if (suspect === undefined) return { update: { member, accuser: null }, suspicion: null, goneAt: Infinity };
      timers[`suspect ${member.name}`] = suspect.deadline;
      return { update: suspect.update, suspicion: suspect.suspicion, goneAt: Infinity };
    });
    return { members: [...gone, ...living], cursor: this.#cursor, timers };
  }

  #suspect(suspect: Suspect): void {
    const { name } = suspect.update.member;
    const former = this.#suspects.get(name);
    if (former !== undefined) former.isOver = true;
    this.#suspects.set(name, suspect);
    this.#deadlines.add(suspect.deadline, suspect);
    if (this.#deadlines.size > 2 * this.#suspects.size + MAX_STALE) this.#deadlines.retain(({ isOver }) => !isOver);
  }

  /** Ends the suspicion of a member. */
  #clear(name: NodeId): void {
    const suspect = this.#suspects.get(name);
    if (suspect === undefined) return;
    suspect.isOver = true;
    this.#suspects.delete(name);
  }

  #enter(member: Member): void {
    this.#places[member.name] = this.#living.length;
    this.#digest?.add(member, this.#living.length);
    this.#living.push(member);
  }

  #leave(name: NodeId, place: number): void {
    this.#digest?.toggle(this.#living[place]!);
    // The last one that was probed takes its place, so that those before the cursor stay those that were.
    let last = place;
    if (place < this.#cursor) this.#swap(place, (last = --this.#cursor));
    this.#swap(last, this.#living.length - 1);
    this.#living.pop();
    delete this.#places[name];
  }

  #swap(a: number, b: number): void {
    if (a === b) return;
    const first = this.#living[a]!;
    const second = this.#living[b]!;
    this.#living[a] = second;
    this.#living[b] = first;
    this.#places[second.name] = a;
    this.#places[first.name] = b;
    this.#digest?.swap(a, b);
  }
}

function suspectOf(update: MemberUpdate, suspicion: Suspicion): Suspect {
  return { update, suspicion, deadline: deadlineOf(suspicion), isOver: false };
}
