/** Persists the state of a commit node in its journal, and restores it after a restart. */
import { messagePackCodec } from '../../../core/codec/messagepack.ts';
import { MalformedError } from '../../../core/errors.ts';
import type { Journal } from '../../../core/journal.ts';
import type { Report } from '../../../core/report.ts';
import { decodeBlocks } from '../../../host/driver/blocks.ts';
import { checkpoint } from '../../../host/driver/checkpoint.ts';
import type { OptionGuard } from '../../../host/driver/option-guard.ts';
import { RecordCheckpoints, recordChunks } from '../../../host/driver/record-checkpoints.ts';
import { replayGroup } from '../../../host/driver/replay-group.ts';
import type { CommitProtocol } from './protocol.ts';
import { parseSettlement, Settlements, type Settlement, type SettlementRecord } from './settlements.ts';

/** The number of bytes appended between checkpoints. A checkpoint replaces the records with the open transactions. */
const CHECKPOINT_EVERY_BYTES = 4 * 1024 * 1024;

/**
 * The default journal groups, which are named after the built-in protocols. The names are repeated here because
 * importing the protocols would defeat tree shaking.
 */
const DEFAULT_GROUPS = ['two-phase-commit', 'three-phase-commit', 'paxos-commit'];

/** Each record is a MessagePack value. A checkpoint is a list of records that rebuild the current state. */
const codec = messagePackCodec();

/** A node's journal group, which holds the protocol's records and the operators' manual settlements. */
export class CommitJournal<Write = unknown, State = unknown> {
  readonly settlements = new Settlements();
  /** Whether the journal had no record when it was opened. */
  wasEmpty = true;
  /** Resolves once all records appended so far are durable. */
  flushed: Promise<void> = Promise.resolve();
  /** Marks the first record of each write and checkpoint with the acceptors, if the protocol has any. */
  readonly guard: OptionGuard | undefined;
  readonly #journal: Journal;
  readonly #group: string;
  readonly #protocol: CommitProtocol<unknown, Write, State>;
  readonly #state: State;
  readonly #checkpoints: RecordCheckpoints;

  /**
   * Replays the journal into a fresh state.
   *
   * @throws MalformedError if the records were not written by this protocol
   */
  static async recover<Write, State>(
    journal: Journal,
    group: string,
    protocol: CommitProtocol<unknown, Write, State>,
    state: State,
    report: Report,
    guard?: OptionGuard,
  ): Promise<CommitJournal<Write, State>> {
    const recovered = new CommitJournal(journal, group, protocol, state, report, guard);
    const hasCheckpoint = await replayValues(journal, group, (value) => {
      recovered.wasEmpty = false;
      const settlement = parseSettlement(value);
      if (settlement !== undefined) return recovered.settlements.set(settlement);
      const record = protocol.parseRecord(value);
      if (record === undefined) throw wrongProtocolError(group, protocol.name);
      guard?.replay(value);
      protocol.replay(state, record);
    });
    if (hasCheckpoint) recovered.wasEmpty = false;
    return recovered;
  }

  private constructor(
    journal: Journal,
    group: string,
    protocol: CommitProtocol<unknown, Write, State>,
    state: State,
    report: Report,
    guard?: OptionGuard,
  ) {
    this.guard = guard;
    this.#journal = journal;
    this.#group = group;
    this.#protocol = protocol;
    this.#state = state;
    const chunks = (): AsyncIterable<Uint8Array> => recordChunks(this.#currentRecords());
    this.#checkpoints = new RecordCheckpoints({ journal, group, everyBytes: CHECKPOINT_EVERY_BYTES, chunks, report });
  }

  /** Writes an empty checkpoint to a new journal, so that a journal that is empty later on must have been lost. */
  markUsed(): Promise<void> {
    return checkpoint(this.#journal, this.#group, recordChunks([]), { keepFrom: Infinity, carry: [] });
  }

  /** Persists records that have already been applied to the state. */
  append(writes: readonly (Write | SettlementRecord)[]): Promise<void> {
    const records = writes.map((write, at) => ({ group: this.#group, index: 0, data: this.#encode(write, at) }));
    this.flushed = this.#journal.append(records);
    this.#checkpoints.appended(records);
    return this.flushed;
  }

  /** Persists an operator's manual settlement. */
  async addSettlement(settlement: Settlement): Promise<void> {
    await this.append([{ type: 'settlement', ...settlement }]);
    this.settlements.set(settlement);
  }

  #encode(record: Write | SettlementRecord, at: number): Uint8Array {
    return codec.encode(at === 0 ? (this.guard?.mark(record) ?? record) : record);
  }

  *#currentRecords(): Generator<Uint8Array> {
    // Copy all records before yielding any. Otherwise a transaction that ends during the checkpoint could be missed,
    // because it moves from the open transactions to a history that was already written.
    const records = [...this.#protocol.recordsOf(this.#state)];
    for (const [at, record] of records.entries()) yield this.#encode(record, at);
    for (const settlement of this.settlements.all) {
      yield codec.encode({ type: 'settlement', ...settlement } satisfies SettlementRecord);
    }
  }
}

/** Replays the decoded records of a group, and resolves with whether it has a checkpoint. */
async function replayValues(journal: Journal, group: string, replay: (value: unknown) => void): Promise<boolean> {
  let hasCheckpoint = false;
  const restore = async (chunks: AsyncIterable<Uint8Array>): Promise<void> => {
    hasCheckpoint = true;
    for await (const block of decodeBlocks(chunks, 'a checkpoint of transactions')) replay(codec.decode(block));
  };
  await replayGroup(journal, group, ({ data }) => replay(codec.decode(data)), restore);
  return hasCheckpoint;
}

/**
 * Throws if a prepared transaction was journaled by a different commit protocol. Each protocol uses its own journal
 * group, so the new protocol would not find this node's vote, and would abort a transaction that others may have
 * committed.
 *
 * @throws MalformedError
 */
export async function requireSameProtocol(journal: Journal, group: string, prepared: readonly string[]): Promise<void> {
  if (prepared.length === 0 || !DEFAULT_GROUPS.includes(group)) return;
  const nameOf = (value: unknown): string => (Object(value) as { readonly transaction: string }).transaction;
  const unrecorded = new Set(prepared);
  await replayValues(journal, group, (value) => unrecorded.delete(nameOf(value)));
  if (unrecorded.size === 0) return;
  for (const other of DEFAULT_GROUPS.filter((name) => name !== group))
    await replayValues(journal, other, (value) => {
      if (!unrecorded.has(nameOf(value))) return;
      const remedy = `run all nodes with ${other} until it has ended, then change to ${group}`;
      throw new MalformedError(`the transaction ${nameOf(value)} was prepared by ${other}; ${remedy}`);
    });
}

function wrongProtocolError(group: string, protocol: string): MalformedError {
  const remedy = 'open the node with the protocol that wrote it, or give it another group';
  return new MalformedError(`group ${group} of the journal was not written by ${protocol}; ${remedy}`);
}
