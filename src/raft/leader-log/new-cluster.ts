/**
 * Disaster recovery: builds the journal of each member of a new cluster from the backup of one old member. A journal
 * can hold several logs, called groups.
 */
import { InvalidOptionError, isQuorateError, QuorateError } from '../../core/errors.ts';
import type { Journal, JournalRecord } from '../../core/journal.ts';
import type { FixedMembers } from '../../core/members.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { isError } from '../../core/reason.ts';
import type { ProtocolName } from '../../host/consensus/protocol-names.ts';
import { newIdentity } from '../../host/driver/group.ts';
import { checkMembers } from '../../host/driver/members.ts';
import { refuseEncrypted, refuseEncryptedChunks } from '../../host/driver/replay-group.ts';
import { CLUSTER_ID_KEY } from '../../host/log/cluster-id.ts';
import { introductionsNeeded } from './admission.ts';
import { withHeader } from './checkpoints.ts';
import { configurationOf } from './configuration.ts';
import type { Configuration, LeaderLogRecord } from './entry.ts';
import { resolveLeaderLogOptions, type LeaderLogOptions } from './options.ts';
import { decodeRecord, encodeRecord, protocolOf, snapshotHeader } from './record-codec.ts';
import { checkLogEnd } from './recovery.ts';
import { blankState, replay, replaySnapshot, type LeaderLogState } from './state.ts';

/** Records are appended to the target journal in batches of about this many bytes. */
const BATCH_BYTES = 1024 * 1024;

/** Options of {@link seedNewCluster}. */
export interface NewClusterOptions {
  /** The id of the member that will own the target journal. */
  readonly node: NodeId;
  /** The members of the new cluster with their addresses, `node` among them. Pass the same list for each new member. */
  readonly members: FixedMembers;
}

/** A log that was copied to start a new cluster. */
export interface SeededGroup {
  readonly group: string;
  /** The index of the last entry that was copied. */
  readonly lastIndex: number;
  /** The term with which the new cluster begins. */
  readonly term: number;
  /** The protocol that wrote the log. Open the log with the same protocol. Absent for Raft. */
  readonly protocol?: 'Zab' | 'primary-backup';
}

/**
 * Starts a new cluster from the log of one member of a cluster that is permanently lost. Copies `source` into an empty
 * journal and appends the new list of members. Call it for each new member with the same source: the logs of two old
 * members can differ, and all new members must start with the same log.
 *
 * The copy is the log as that one member had it. Entries that it had not received are lost, even if they were
 * acknowledged, and uncommitted entries are included. Its vote, its identity and the identities it knew are not copied.
 * Old membership entries become no-ops, so the new members never connect to the old addresses. The new members cannot
 * take part in the old cluster.
 *
 * The member with the lowest id leads first, so the cluster waits for it. At that member's first start, the indexes of
 * a replicated state or a store jump far above every index that the old cluster used; see `restoredFromBackup` of
 * `StateMachine`.
 *
 * Do not use this to restore a member of a running cluster: that member needs its own journal.
 *
 * The member with the lowest id advances the counters of a restored store or state at its first start, which therefore
 * takes longer. If its clock is clearly wrong, numbers jump by at least 10^12.
 *
 * Fencing tokens, revisions and ids keep increasing even if you restore the same backup twice, provided that the clocks
 * are correct and the cluster issued fewer than a million numbers per second in between.
 *
 * @param target - an empty journal of the new cluster; unusable if the call rejects partway
 * @throws (as rejections) InvalidOptionError when `target` is not empty or an option is invalid; QuorateError with code
 * `not-raft` when a group in `source` was not written by Raft, Zab or primary-backup, `empty` when `source` has no
 * group, `journal-inconsistent` when entries are missing
 */
export async function seedNewCluster(
  source: Pick<Journal, 'replay'>,
  target: Journal,
  options: NewClusterOptions,
): Promise<SeededGroup[]> {
  checkOptionKeys('seedNewCluster', options, 'node members');
  for await (const _ of target.replay()) throw new InvalidOptionError('target', 'a journal in use', 'an empty journal');
  const seeder = new ClusterSeeder(target, options);
  for await (const item of source.replay()) {
    if (item.type === 'record') await seeder.record(item.record);
    else await seeder.checkpoint(item.group, item.chunks);
  }
  return seeder.finish();
}

/**
 * Checks that {@link seedNewCluster} can start a cluster from a backup. Reads the whole backup and writes nothing.
 *
 * @throws (as rejections) the same errors as `seedNewCluster`
 */
export function checkSeed(source: Pick<Journal, 'replay'>): Promise<SeededGroup[]> {
  return seedNewCluster(source, nullJournal, { node: 'check', members: { check: null } });
}

/** A journal that accepts every write and stores nothing. */
const nullJournal: Journal = {
  append: async () => {},
  read: async () => [],
  replay: async function* () {},
  async checkpoint(_, chunks) {
    for await (const _chunk of chunks);
  },
  readCheckpoint: async () => null,
  close: async () => {},
  [Symbol.asyncDispose]: async () => {},
};

/** Copies a backup's checkpoints and log entries into an empty journal, replacing the old members with the new ones. */
class ClusterSeeder {
  readonly #target: Journal;
  readonly #node: NodeId;
  readonly #configuration: Configuration;
  readonly #groups = new Map<string, LeaderLogState>();
  readonly #protocols = new Map<string, ProtocolName>();
  #batch: JournalRecord[] = [];
  #batchBytes = 0;

  constructor(target: Journal, { node, members }: NewClusterOptions) {
    this.#target = target;
    this.#node = node;
    this.#configuration = configurationOf(checkMembers(members, node, null));
  }

  async checkpoint(group: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { header, rest } = await snapshotHeader
      .open(refuseEncryptedChunks(group, chunks))
      .catch((error: unknown) => Promise.reject(notRaftError(group, error)));
    replaySnapshot(this.#getOrCreateState(group), header);
    const content = withHeader({ ...header, configuration: this.#configuration }, rest);
    await this.#target.checkpoint(group, content, { keepFrom: Infinity, carry: [] });
  }

  async record(record: JournalRecord): Promise<void> {
    const { group } = record;
    const decoded = decode(record);
    this.#protocols.set(group, protocolOf(record));
    replay(this.#getOrCreateState(group), decoded);
    const { type } = decoded;
    if (type === 'command' || type === 'noop') await this.#append(record);
    // Copy the cluster id, which is stored as an `introduced` record under a reserved key, so that connected clients
    // can continue after a restore under the same name.
    if (type === 'introduced' && decoded.member === CLUSTER_ID_KEY) await this.#append(record);
    if (type === 'configuration') {
      await this.#append(this.#encode(group, { type: 'noop', index: decoded.index, term: decoded.term, data: null }));
    }
  }

  async finish(): Promise<SeededGroup[]> {
    if (this.#groups.size === 0)
      throw new QuorateError('empty', 'the journal is empty, so there is nothing to start a cluster from');
    const seededGroups: SeededGroup[] = [];
    for (const [group, state] of this.#groups) {
      checkLogEnd(state);
      const { currentTerm, log } = state;
      const term = Math.max(currentTerm, 1) + 1;
      for (const record of this.#bootstrapRecords(group, term, log.lastIndex + 1))
        await this.#append(this.#encode(group, record));
      const protocol = this.#protocols.get(group) ?? 'Raft';
      seededGroups.push({ group, lastIndex: log.lastIndex, term, ...(protocol !== 'Raft' && { protocol }) });
    }
    await this.#flush();
    return seededGroups;
  }

  /**
   * Returns the records that start the new cluster: a journal identity, a new term and a configuration entry, to be
   * appended after the copied log. The term record must precede any entry of that term.
   *
   * The first member must lead first, because it alone decides at which index the log continues. So the other members
   * get a configuration entry of an older term. It is a joint configuration with the first member as the only outgoing
   * voter, so no election succeeds without that member's vote. The first member refuses to vote for their older logs,
   * and replaces that entry once it leads. In primary-backup, a backup can take over without a vote, so there the other
   * members start as learners.
   */
  #bootstrapRecords(group: string, term: number, index: number): LeaderLogRecord[] {
    const data = this.#configuration;
    const first = data.voters[0]!;
    const isFirst = first.id === this.#node;
    const interim =
      this.#protocols.get(group) === 'primary-backup'
        ? configurationOf([first], data.voters.slice(1))
        : { ...data, outgoing: [first] };
    const alone = introductionsNeeded(data.voters.length) === 0;
    const identity = { identity: newIdentity(this.#node), admitted: alone, introduced: alone };
    return [
      { type: 'identity', ...identity, ...(isFirst && { restored: true }) },
      { type: 'hardState', term, votedFor: null },
      isFirst
        ? { type: 'configuration', index, term, data }
        : { type: 'configuration', index, term: term - 1, data: interim },
    ];
  }

  #encode(group: string, record: LeaderLogRecord): JournalRecord {
    return encodeRecord(group, record, this.#protocols.get(group));
  }

  #getOrCreateState(group: string): LeaderLogState {
    return this.#groups.getOrInsertComputed(group, () =>
      blankState(resolveLeaderLogOptions<LeaderLogOptions>({ id: this.#node }, {})),
    );
  }

  async #append(record: JournalRecord): Promise<void> {
    this.#batch.push(record);
    this.#batchBytes += record.data.length;
    if (this.#batchBytes >= BATCH_BYTES) await this.#flush();
  }

  async #flush(): Promise<void> {
    const batch = this.#batch;
    this.#batch = [];
    this.#batchBytes = 0;
    await this.#target.append(batch);
  }
}

function decode(record: JournalRecord): LeaderLogRecord {
  refuseEncrypted(record.group, record.data);
  try {
    return decodeRecord(record);
  } catch (error) {
    throw notRaftError(record.group, error);
  }
}

function notRaftError(group: string, cause: unknown): QuorateError {
  if (isQuorateError(cause, 'journal-key')) return cause;
  const reason = isError(cause) ? cause.message : String(cause);
  const message = `group ${group} was not written by Raft (${reason}); only journals of Raft, Zab and primary-backup can start a new cluster`;
  return new QuorateError('not-raft', message, { cause });
}
