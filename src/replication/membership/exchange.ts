import type { NodeId } from '../../base/core/node-id.js';
import { nextRandom } from '../../base/core/random.js';
import { BYTES_A_PART, partsFor } from './digest.js';
import type { Group } from './group.js';
import { isLiving, type Member } from './member.js';
import { MESSAGE_BYTES, updateBytes, type Sync } from './messages.js';
import type { MembershipState } from './state.js';

/** What a message with all that is known takes at most, so that no step is long. */
const SYNC_BYTES = 65_536;
/** From that size of the group on all is compared less often. */
const SYNC_THRESHOLD = 32;
/** The first time, and after a difference, all is compared after that part of the interval. */
const SOON_SHARE = 0.2;
/** With more news waiting than about a second of gossip carries, two members that agree may both lack the same. */
const MUCH_NEWS = 128;

/** Compares all that is known with one other member now and then, and tries those that are not there. */
export class Exchange {
  readonly #group: Group;
  #seeds: readonly NodeId[];
  /** Whether no seed has answered yet. */
  #joining: boolean;
  #syncAt: number;
  #healAt: number;

  constructor(group: Group, state: MembershipState) {
    this.#group = group;
    this.#seeds = state.seeds;
    this.#joining = state.joining;
    this.#syncAt = state.timers['sync']!;
    this.#healAt = state.timers['heal']!;
  }

  get timers(): { readonly sync: number; readonly heal: number } {
    return { sync: this.#syncAt, heal: this.#healAt };
  }

  state(): Pick<MembershipState, 'seeds' | 'joining'> {
    return { seeds: this.#seeds, joining: this.#joining };
  }

  start(now: number): void {
    this.#syncAt = this.#soon(now); // of those that join at once none finds all
    this.#healAt = this.#joining ? now : this.#nextHeal(now);
  }

  stop(): void {
    this.#syncAt = this.#healAt = Infinity;
  }

  /** A newer process has the name of this one: asks now and then whether that one still lives. */
  wait(now: number): void {
    this.#syncAt = Infinity;
    this.#healAt = this.#nextHeal(now);
  }

  join(seeds: readonly NodeId[], now: number): void {
    this.#seeds = [...new Set([...this.#seeds, ...seeds])];
    this.#joining = true;
    this.#healAt = now;
  }

  expire(now: number): void {
    if (this.#syncAt <= now) {
      this.#syncAt = this.#nextSync(now);
      this.#askOne();
    }
    if (this.#healAt > now) return;
    const isDisplaced = this.#group.standing === 'displaced';
    this.#healAt = this.#joining && !isDisplaced ? now + this.#group.options.probeIntervalMs : this.#nextHeal(now);
    if (this.#joining) this.#trySeeds();
    else if (isDisplaced) this.#askOne();
    else this.#tryOne();
  }

  /** Asks another member for what it knows, and tells it what this one does by hashes. Its own record says where it is. */
  ask(to: NodeId): void {
    const { self, members, size } = this.#group;
    const parts = partsFor(size, this.#room - updateBytes({ member: self, accuser: null }));
    if (parts === 0) this.#send(to, true, [self, ...members.members()]);
    else this.#send(to, true, [self], this.#digest(parts));
  }

  /** Answers with what a digest of the other one lacks, or has otherwise; with all when it sent none. */
  answer(to: NodeId, theirs: Uint8Array | undefined): void {
    const { members, size } = this.#group;
    if (theirs === undefined) return this.#send(to, false, [...this.#self, ...members.members()]);
    const parts = partsFor(size, this.#room);
    const ours = this.#digestLike(theirs);
    const differing = members.differing(theirs, ours) ?? [];
    this.#send(
      to,
      false,
      this.#self.concat(differing),
      parts * BYTES_A_PART === ours.length ? ours : this.#digest(parts),
    );
  }

  /**
   * Another member has answered, and may lack something, too. Returns whether both know the same now.
   *
   * @param news - how many updates this member has to pass on
   */
  answered(from: NodeId, { members, digest }: Sync, news: number, now: number): boolean {
    this.#joining = false;
    if (digest === undefined) return false;
    const differing = this.#group.members.differing(digest, this.#digestLike(digest));
    // Where two differ others do.
    if (differing !== null || members.length > 1 || news > MUCH_NEWS)
      this.#syncAt = Math.min(this.#syncAt, this.#soon(now));
    if (differing !== null && differing.length > 0) this.#send(from, false, differing);
    return differing === null;
  }

  /** This member, as long as no newer one has its name. */
  get #self(): readonly Member[] {
    return this.#group.standing === 'displaced' ? [] : [this.#group.self];
  }

  /** How many bytes of a message are for members and digests. */
  get #room(): number {
    return Math.min(SYNC_BYTES, this.#group.options.maxMessageBytes) - MESSAGE_BYTES;
  }

  #digest(parts: number): Uint8Array {
    return this.#group.members.digest(this.#self[0] ?? null, parts);
  }

  /** With as many parts as another one. */
  #digestLike(theirs: Uint8Array): Uint8Array {
    return this.#digest(theirs.length / BYTES_A_PART);
  }

  /** Sends what is known of members, in as many messages as it takes. The last one has the digest. */
  #send(to: NodeId, ask: boolean, members: readonly Member[], digest?: Uint8Array): void {
    const { time } = this.#group;
    const room = this.#room;
    let part: Member[] = [];
    let bytes = 0;
    let asks = ask;
    const end = (): void => {
      this.#group.send(to, { type: 'sync', ask: asks, time, members: part });
      [part, bytes, asks] = [[], 0, false];
    };
    for (const member of members) {
      const size = updateBytes({ member, accuser: null });
      if (bytes + size > room) end();
      part.push(member);
      bytes += size;
    }
    if (digest === undefined) return end();
    if (bytes + digest.length > room) end();
    this.#group.send(to, { type: 'sync', ask: asks, time, members: part, digest });
  }

  #askOne(): void {
    const { members, random } = this.#group;
    for (const { name } of members.some(1, random)) this.ask(name);
  }

  /** A few of the seeds, from a random one on. */
  #trySeeds(): void {
    const missing = this.#missingSeeds();
    const names = missing.length > 0 ? missing : this.#seeds;
    const first = this.#draw(names.length);
    const some = [...names.slice(first), ...names.slice(0, first)].slice(0, this.#group.options.gossipFanout);
    for (const name of some) this.ask(name);
  }

  /** One of all who are gone, now and then: all members together try as often, however many there are. */
  #tryOne(): void {
    const { members, random } = this.#group;
    const failed = Array.from(members.goneMembers()).filter(({ state }) => state === 'failed');
    const candidates = [...new Set([...this.#missingSeeds(), ...failed.map(({ name }) => name)])];
    const share = candidates.length / (candidates.length + members.living);
    if (candidates.length > 0 && nextRandom(random) < share) this.ask(candidates[this.#draw(candidates.length)]!);
  }

  #missingSeeds(): readonly NodeId[] {
    return this.#seeds.filter((name) => {
      const member = this.#group.members.get(name);
      return member === undefined || !isLiving(member);
    });
  }

  #draw(count: number): number {
    return Math.floor(nextRandom(this.#group.random) * count);
  }

  #soon(now: number): number {
    return now + SOON_SHARE * this.#group.options.syncIntervalMs * (0.5 + nextRandom(this.#group.random));
  }

  #nextSync(now: number): number {
    const { size, options, random } = this.#group;
    const scale = size <= SYNC_THRESHOLD ? 1 : Math.ceil(Math.log2(size / SYNC_THRESHOLD)) + 1;
    return now + options.syncIntervalMs * scale * (0.5 + nextRandom(random));
  }

  #nextHeal(now: number): number {
    return now + this.#group.options.healIntervalMs * (0.5 + nextRandom(this.#group.random));
  }
}
