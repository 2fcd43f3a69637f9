import { QuorateError } from '../../../core/errors.ts';
import { systemRandomId } from '../../../core/system.ts';
import { sleep, sleepInBackground, withAnySignal, type RetryOptions, Lifetime } from '../../../core/waiting/index.ts';
import { unavailableError, nullOnError } from '../../../engines/client/errors.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { MAX_STREAMS } from '../engine.ts';
import type { GroupEngine, GroupMember, GroupRequest, StoredGroup, StreamInfo } from '../engine.ts';
import { groupInUse } from '../errors.ts';
import type { KafkaAdmin } from './client.ts';
import { readCommits } from './commits.ts';
import { findKafkaError, ignoreKafkaError } from './errors.ts';
import type { GroupIds } from './group-ids.ts';
import { KafkaMembership } from './membership.ts';
import type { Topics } from './topics.ts';

/** The shortest session timeout that a broker allows by default, in milliseconds. */
const MIN_TTL_MS = 6000;

/** How often a seek checks whether a rebalance has finished, in milliseconds. */
const POLL_MS = 20;

/** A group's members in this process. Kafka cannot pause a group, so a pause lasts only as long as these members do. */
interface LocalGroup {
  readonly members: Set<KafkaMembership>;
  isPaused: boolean;
}

/** Implements consumer groups with Kafka's native groups. */
export class KafkaGroups implements GroupEngine {
  readonly #topics: Topics;
  readonly #ids: GroupIds;
  readonly #retryOptions: RetryOptions;
  /** The local groups by Kafka group id. */
  readonly #localGroups = new Map<string, LocalGroup>();
  /** All memberships, including temporary ones that joined only to seek. */
  readonly #memberships = new Set<KafkaMembership>();
  readonly #lifetime = new Lifetime('the engine');

  constructor(topics: Topics, retryOptions: RetryOptions) {
    this.#topics = topics;
    this.#ids = topics.groupIds;
    this.#retryOptions = retryOptions;
  }

  async join(stream: StreamInfo, group: string, member: GroupMember): Promise<{ close(): Promise<void> }> {
    const id = this.#ids.idOf(stream, group);
    const local = this.#localGroups.get(id) ?? { members: new Set(), isPaused: false };
    const membership = this.#createMembership(stream, group, member, () => local.isPaused);
    this.#localGroups.set(id, local);
    local.members.add(membership);
    const close = async (): Promise<void> => {
      await this.#leave(membership);
      if (local.members.delete(membership) && local.members.size === 0) this.#localGroups.delete(id);
    };
    return { close };
  }

  async list(stream: StreamInfo, options?: CallOptions): Promise<readonly string[]> {
    const listed = await this.#callIfSupported((admin) => admin.listGroups(), options);
    const ids = new Set([...(listed?.groups ?? []).map(({ groupId }) => groupId), ...this.#localGroups.keys()]);
    return [...ids]
      .flatMap((id) => this.#ids.groupOf(stream, id) ?? [])
      .sort()
      .slice(0, MAX_STREAMS);
  }

  /**
   * Returns a group's members and committed offsets. A consumer in another process is listed under its Kafka member id
   * until its first commit reveals its own id.
   */
  async get(stream: StreamInfo, group: string, options?: CallOptions): Promise<StoredGroup> {
    const [commits, others] = await Promise.all([
      readCommits(this.#topics, stream, group, options?.signal),
      this.#remoteMemberIds(stream, group, options),
    ]);
    const localMembers = this.#localMembers(stream, group);
    const partitions = commits.map(({ offset, owner = null, member = '' }, partition) => {
      const holder = localMembers.find(({ ownedPartitions: owned }) => owned.has(partition));
      return { offset, owner: holder?.member.id ?? (others.includes(member) ? owner : null) };
    });
    const members = [
      ...localMembers.map(({ member }) => member.id),
      ...others.map((id) => commits.find(({ member }) => member === id)?.owner ?? id),
    ];
    // `copies` says for each partition whether its offset only mirrors a position in the consumer's database. Commits
    // by other programs have neither `isCopy` nor `seek`.
    const copies = commits.map(
      ({ offset, isCopy, seek }) => isCopy ?? (offset !== null && seek === null ? false : undefined),
    );
    const notes = commits.map(({ note }) => note);
    return {
      isPaused: this.#localGroups.get(this.#ids.idOf(stream, group))?.isPaused ?? false,
      members,
      partitions,
      copies,
      notes,
    };
  }

  /** Kafka cannot pass messages to a group, so a request reaches only the members in this process. */
  async request(stream: StreamInfo, group: string, request: GroupRequest): Promise<void> {
    const receiver = this.#localMembers(stream, group).find(
      ({ ownedPartitions }) => request.type === 'replay-dead' || ownedPartitions.has(request.partition),
    );
    if (receiver !== undefined) return receiver.member.onRequests?.([request]);
    const problem = `Kafka cannot reach the consumers of the group ${group} of the stream ${stream.name} from outside`;
    const where = request.type === 'replay-dead' ? 'has a consumer' : `owns partition ${request.partition}`;
    throw new QuorateError('not-supported', `${problem}; run this command in a process that ${where}`);
  }

  async setPaused(stream: StreamInfo, group: string, isPaused: boolean, options?: CallOptions): Promise<void> {
    const others = await this.#remoteMemberIds(stream, group, options);
    const local = this.#localGroups.get(this.#ids.idOf(stream, group));
    const problem = `Kafka cannot ${isPaused ? 'pause' : 'resume'} the group ${group} of the stream ${stream.name} from outside`;
    const remedy = 'call this in each process that has a consumer';
    if (local === undefined) throw new QuorateError('not-supported', `${problem}; ${remedy}`);
    local.isPaused = isPaused;
    for (const membership of local.members) membership.updateWork();
    if (!isPaused || others.length === 0) return;
    const state = `the consumers of this process are paused, and ${others.length} others are not affected`;
    throw new QuorateError('not-supported', `${problem}: ${state}; ${remedy}`, { outcome: 'unknown' });
  }

  /**
   * Sets a group's offsets. Kafka lets only a partition's owner commit its offset, so a temporary member joins the
   * group if this process has none.
   */
  async seek(
    stream: StreamInfo,
    group: string,
    offsets: ReadonlyMap<number, number>,
    options?: CallOptions & { readonly id?: string },
  ): Promise<void> {
    const others = await this.#remoteMemberIds(stream, group, options);
    const failed = new AbortController();
    const move = (members: () => readonly KafkaMembership[]): Promise<void> =>
      withAnySignal([options?.signal, this.#lifetime.signal, failed.signal], async (signal) => {
        while (!members().every(({ isSettled }) => isSettled)) await sleep(this.#retryOptions.clock, POLL_MS, signal);
        if (!(await seekIfAllOwned(members(), offsets, options?.id))) throw seekConflictError(stream, group);
      });
    if (this.#localMembers(stream, group).length > 0) return move(() => this.#localMembers(stream, group));
    if (others.length > 0) throw seekConflictError(stream, group);
    const report = (error: unknown): void => failed.abort(error);
    const run: GroupMember['run'] = ({ releasing }) => sleepInBackground(this.#retryOptions.clock, Infinity, releasing);
    const tempMember = this.#createMembership(
      stream,
      group,
      { id: 'seek', ttlMs: MIN_TTL_MS, drainMs: 0, report, run },
      () => true,
    );
    await move(() => [tempMember]).finally(() => this.#leave(tempMember));
  }

  async remove(stream: StreamInfo, group: string, options?: CallOptions): Promise<void> {
    if (this.#localMembers(stream, group).length > 0) throw groupInUse(stream, group);
    const removal = this.#topics.admin.use(
      (admin) => admin.deleteGroups([this.#ids.idOf(stream, group)]),
      options?.signal,
    );
    await ignoreKafkaError(/^GROUP_ID_NOT_FOUND/, removal).catch((error: unknown) => {
      throw findKafkaError(error, /^NON_EMPTY_GROUP/) === undefined ? error : groupInUse(stream, group);
    });
  }

  async close(): Promise<void> {
    void this.#lifetime.close();
    await Promise.all(Array.from(this.#memberships, (membership) => this.#leave(membership)));
  }

  #createMembership(stream: StreamInfo, group: string, member: GroupMember, isPaused: () => boolean): KafkaMembership {
    this.#lifetime.requireOpen();
    const hasOthers = (signal: AbortSignal): Promise<boolean> =>
      this.#remoteMemberIds(stream, group, { signal }).then(
        ({ length }) => length > 0,
        () => false,
      );
    const context = { topics: this.#topics, retryOptions: this.#retryOptions, stream, group, isPaused, hasOthers };
    const membership = new KafkaMembership(context, member);
    this.#memberships.add(membership);
    return membership;
  }

  async #leave(membership: KafkaMembership): Promise<void> {
    await membership.close();
    this.#memberships.delete(membership);
  }

  #localMembers(stream: StreamInfo, group: string): readonly KafkaMembership[] {
    return [...(this.#localGroups.get(this.#ids.idOf(stream, group))?.members ?? [])];
  }

  /** Returns the Kafka member ids of consumers in other processes; empty if the broker cannot list them. */
  async #remoteMemberIds(
    stream: StreamInfo,
    group: string,
    options: CallOptions | undefined,
  ): Promise<readonly string[]> {
    const described = await this.#callIfSupported(
      (admin) => admin.describeGroups([this.#ids.idOf(stream, group)]),
      options,
    );
    const localMembers = this.#localMembers(stream, group);
    const ids = (described?.groups[0]?.members ?? []).map(({ memberId }) => memberId);
    const others = ids.filter((id) => !localMembers.some(({ memberId }) => memberId === id));
    // Kafka lists a joining member before that member learns its id, so discount local members without an id.
    return others.slice(localMembers.filter(({ memberId }) => memberId === '').length);
  }

  /** Makes an admin request, or returns `null` if the broker does not support it. */
  #callIfSupported<Result>(
    request: (admin: KafkaAdmin) => Promise<Result>,
    options?: CallOptions,
  ): Promise<Result | null> {
    return this.#topics.admin.use((admin) => ignoreKafkaError(/DoesNotSupportApiKey/, request(admin)), options?.signal);
  }
}

/** Seeks all partitions, or none if `members` do not own them all. Returns whether the seek was applied. */
async function seekIfAllOwned(
  members: readonly KafkaMembership[],
  offsets: ReadonlyMap<number, number>,
  id = systemRandomId(),
): Promise<boolean> {
  const owned = new Map(members.flatMap((member) => [...member.ownedPartitions]));
  if (![...offsets.keys()].every((partition) => owned.has(partition))) return false;
  const seeks = Array.from(offsets, ([partition, offset]) => owned.get(partition)!.seek({ id, offset }));
  if ((await nullOnError('not-held', Promise.all(seeks))) !== null) return true;
  throw unavailableError('Kafka', 'the group was rebalanced during the seek');
}

function seekConflictError({ name }: StreamInfo, group: string): QuorateError {
  const problem = `Kafka cannot seek while other processes consume in the group ${group} of the stream ${name}`;
  return new QuorateError('conflict', `${problem}; close those consumers, call seek again, then restart them`);
}
