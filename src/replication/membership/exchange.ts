/**
 * Repairs what gossip has missed, by periodically comparing whole member lists with a peer. Also joins the group
 * through its seeds.
 */
import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import { BYTES_PER_BUCKET, bucketCountFor } from './digest.ts';
import type { Group } from './group.ts';
import { isLive, type Member } from './member.ts';
import { MESSAGE_BYTES, updateBytes, type Sync } from './messages.ts';
import type { MembershipState } from './state.ts';

/**
 * The maximum size of a sync message. Longer member lists are split, so that handling one message does not block the
 * event loop for long.
 */
const SYNC_BYTES = 65_536;
/** Above this group size, full syncs become less frequent. */
const SYNC_THRESHOLD = 32;
/** The fraction of the sync interval to wait before the first sync, and after a sync that found a difference. */
const EARLY_SYNC_FRACTION = 0.2;
/**
 * Gossiping this many updates takes about one second. A longer queue means that the group has not converged yet, even
 * if a sync finds no difference, so the next sync is scheduled early.
 */
const LARGE_BACKLOG = 128;

/**
 * Anti-entropy: the `sync` timer syncs the member list with a random member, and the `heal` timer retries failed
 * members and missing seeds. This member's status is `displaced` while a newer process has its name.
 */
export class Exchange {
  readonly #group: Group;
  #seeds: readonly NodeId[];
  /** Whether no seed has answered yet. */
  #isJoining: boolean;
  #syncAt: number;
  #healAt: number;

  constructor(group: Group, state: MembershipState) {
    this.#group = group;
    this.#seeds = state.seeds;
    this.#isJoining = state.joining;
    this.#syncAt = state.timers['sync']!;
    this.#healAt = state.timers['heal']!;
  }

  get timers(): { readonly sync: number; readonly heal: number } {
    return { sync: this.#syncAt, heal: this.#healAt };
  }

  state(): Pick<MembershipState, 'seeds' | 'joining'> {
    return { seeds: this.#seeds, joining: this.#isJoining };
  }

  start(now: number): void {
    this.#syncAt = this.#earlySyncTime(now); // sync soon: members that join together get incomplete lists
    this.#healAt = this.#isJoining ? now : this.#nextHealTime(now);
  }

  stop(): void {
    this.#syncAt = this.#healAt = Infinity;
  }

  /**
   * Called when a newer process has taken this member's name. Only checks periodically whether that process is still
   * alive.
   */
  onDisplaced(now: number): void {
    this.#syncAt = Infinity;
    this.#healAt = this.#nextHealTime(now);
  }

  join(seeds: readonly NodeId[], now: number): void {
    this.#seeds = [...new Set([...this.#seeds, ...seeds])];
    this.#isJoining = true;
    this.#healAt = now;
  }

  runDueTimers(now: number): void {
    if (this.#syncAt <= now) {
      this.#syncAt = this.#nextSyncTime(now);
      this.#syncWithRandomMember();
    }
    if (this.#healAt > now) return;
    const isDisplaced = this.#group.status === 'displaced';
    this.#healAt =
      this.#isJoining && !isDisplaced ? now + this.#group.options.probeIntervalMs : this.#nextHealTime(now);
    if (this.#isJoining) this.#trySeeds();
    else if (isDisplaced) this.#syncWithRandomMember();
    else this.#retryAbsentMember();
  }

  /** Requests a sync. Sends a digest of the local list, and this member's record, which has its address. */
  requestSync(to: NodeId): void {
    const { self, members, size } = this.#group;
    const buckets = bucketCountFor(size, this.#payloadBytes - updateBytes({ member: self, accuser: null }));
    if (buckets === 0) return this.#send(to, true, [self, ...members.members()]);
    // Digests do not cover departed members. A joining member inverts its digest, so that every bucket differs and the
    // answer lists those members too.
    const digest = this.#digest(buckets);
    this.#send(to, true, [self], this.#isJoining ? digest.map((byte) => ~byte) : digest);
  }

  /** Answers a sync request with the members whose buckets differ, or with all members if it had no digest. */
  answer(to: NodeId, theirs: Uint8Array | undefined): void {
    const { members, size } = this.#group;
    if (theirs === undefined) return this.#send(to, false, [...this.#ownRecords, ...members.members()]);
    const buckets = bucketCountFor(size, this.#payloadBytes);
    const ours = this.#digestOfSameSize(theirs);
    const differing = members.differing(theirs, ours) ?? [];
    this.#send(
      to,
      false,
      this.#ownRecords.concat(differing),
      buckets * BYTES_PER_BUCKET === ours.length ? ours : this.#digest(buckets),
    );
  }

  /**
   * Handles a sync response, and sends back any members that still differ. Returns whether both lists now agree.
   *
   * @param queuedUpdates - how many updates this member has yet to gossip
   */
  onResponse(from: NodeId, { members, digest }: Sync, queuedUpdates: number, now: number): boolean {
    this.#isJoining = false;
    if (digest === undefined) return false;
    const differing = this.#group.members.differing(digest, this.#digestOfSameSize(digest));
    // Schedule the next sync early: a difference or a large gossip backlog suggests that the group has not converged
    // yet.
    if (differing !== null || members.length > 1 || queuedUpdates > LARGE_BACKLOG)
      this.#syncAt = Math.min(this.#syncAt, this.#earlySyncTime(now));
    if (differing !== null && differing.length > 0) this.#send(from, false, differing);
    return differing === null;
  }

  /** This member's record; empty if a newer process has taken its name. */
  get #ownRecords(): readonly Member[] {
    return this.#group.status === 'displaced' ? [] : [this.#group.self];
  }

  /** The bytes available in a message for members and the digest. */
  get #payloadBytes(): number {
    return Math.min(SYNC_BYTES, this.#group.options.maxMessageBytes) - MESSAGE_BYTES;
  }

  #digest(buckets: number): Uint8Array {
    return this.#group.members.digest(this.#ownRecords[0] ?? null, buckets);
  }

  /** The local digest, with the same number of buckets as `theirs`. */
  #digestOfSameSize(theirs: Uint8Array): Uint8Array {
    return this.#digest(theirs.length / BYTES_PER_BUCKET);
  }

  /**
   * Sends member records, split over as many messages as needed. The last message has the digest. If a reply is wanted,
   * the first message has `ask` set.
   */
  #send(to: NodeId, wantsReply: boolean, members: readonly Member[], digest?: Uint8Array): void {
    const { time } = this.#group;
    const capacity = this.#payloadBytes;
    let batch: Member[] = [];
    let bytes = 0;
    let isRequest = wantsReply;
    const flush = (): void => {
      this.#group.send(to, { type: 'sync', ask: isRequest, time, members: batch });
      [batch, bytes, isRequest] = [[], 0, false];
    };
    for (const member of members) {
      const size = updateBytes({ member, accuser: null });
      if (bytes + size > capacity) flush();
      batch.push(member);
      bytes += size;
    }
    if (digest === undefined) return flush();
    if (bytes + digest.length > capacity) flush();
    this.#group.send(to, { type: 'sync', ask: isRequest, time, members: batch, digest });
  }

  #syncWithRandomMember(): void {
    const { members, random } = this.#group;
    for (const { name } of members.sample(1, random)) this.requestSync(name);
  }

  /** Requests a sync from up to `gossipFanout` seeds, starting at a random index. */
  #trySeeds(): void {
    const missing = this.#missingSeeds();
    const names = missing.length > 0 ? missing : this.#seeds;
    const first = this.#randomIndex(names.length);
    const targets = [...names.slice(first), ...names.slice(0, first)].slice(0, this.#group.options.gossipFanout);
    for (const name of targets) this.requestSync(name);
  }

  /**
   * May contact one failed member or missing seed. The probability keeps the group's total retry rate independent of
   * its size.
   */
  #retryAbsentMember(): void {
    const { members, random } = this.#group;
    const failed = Array.from(members.departedMembers()).filter(({ state }) => state === 'failed');
    const candidates = [...new Set([...this.#missingSeeds(), ...failed.map(({ name }) => name)])];
    const probability = candidates.length / (candidates.length + members.liveCount);
    if (candidates.length > 0 && nextRandom(random) < probability)
      this.requestSync(candidates[this.#randomIndex(candidates.length)]!);
  }

  #missingSeeds(): readonly NodeId[] {
    return this.#seeds.filter((name) => {
      const member = this.#group.members.get(name);
      return member === undefined || !isLive(member);
    });
  }

  #randomIndex(count: number): number {
    return Math.floor(nextRandom(this.#group.random) * count);
  }

  #earlySyncTime(now: number): number {
    return now + EARLY_SYNC_FRACTION * this.#group.options.syncIntervalMs * (0.5 + nextRandom(this.#group.random));
  }

  #nextSyncTime(now: number): number {
    const { size, options, random } = this.#group;
    const scale = size <= SYNC_THRESHOLD ? 1 : Math.ceil(Math.log2(size / SYNC_THRESHOLD)) + 1;
    return now + options.syncIntervalMs * scale * (0.5 + nextRandom(random));
  }

  #nextHealTime(now: number): number {
    return now + this.#group.options.healIntervalMs * (0.5 + nextRandom(this.#group.random));
  }
}
