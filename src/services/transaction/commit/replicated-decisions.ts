/**
 * A decision log for commit protocols, kept on a replicated log so that another coordinator can take over after a
 * crash.
 */
import { messagePackCodec } from '../../../core/codec/messagepack.ts';
import { copyData } from '../../../core/copy-data.ts';
import { count, parseFields, parseKind, type FieldParsers, type ParsersByType } from '../../../core/fields.ts';
import { decodeBlocks } from '../../../host/driver/blocks.ts';
import { recordChunks } from '../../../host/driver/record-checkpoints.ts';
import type { ReplicatedLog } from '../../../host/log/replicated-log.ts';
import type { CommittedCommand, StateMachine } from '../../../host/log/state-machine.ts';
import { decision, participants, transaction } from './names.ts';
import type { DecisionLog, DecisionRecord } from './protocol.ts';

/**
 * How many finished decisions are collected before the previous batch (generation) is evicted. The table thus retains
 * up to twice this many.
 */
const GENERATION_SIZE = 100_000;

type Command =
  | (DecisionRecord & { readonly type: 'record' })
  | { readonly type: 'forget'; readonly transaction: string };

/** The answer of a {@link DecisionTable} to a command: the winning decision, if the command asks for one. */
export type DecisionAnswer = DecisionRecord | null;

const codec = messagePackCodec();

const RECORD_PARSERS: FieldParsers<DecisionRecord> = { transaction, attempt: count, decision, participants };
const COMMAND_PARSERS: ParsersByType<Command> = { record: RECORD_PARSERS, forget: { transaction } };

/** The state machine behind {@link replicatedDecisions}: the first decision on a transaction counts. */
export class DecisionTable implements StateMachine<DecisionAnswer> {
  /** A snapshot reads a copy, so commands are applied while it is written. */
  readonly snapshotIsFrozen: boolean = true;
  /** Commits that not all participants have acknowledged. */
  readonly #unacknowledgedCommits = new Map<string, DecisionRecord>();
  #recent = new Map<string, DecisionRecord>();
  #older = new Map<string, DecisionRecord>();

  /** The commits that not all participants have acknowledged. */
  get unfinished(): readonly DecisionRecord[] {
    return copyData([...this.#unacknowledgedCommits.values()]);
  }

  /** Applies commands in order. Unknown commands, such as those from a newer release, change nothing. */
  apply(commands: readonly CommittedCommand[]): readonly DecisionAnswer[] {
    return commands.map(({ data }) => {
      const command = parseKind(codec.decode(data), COMMAND_PARSERS);
      if (command?.type === 'record') return this.#record(command);
      if (command?.type === 'forget') this.#forget(command.transaction);
      return null;
    });
  }

  /** Returns a snapshot of all known decisions. */
  snapshot(): AsyncIterable<Uint8Array> {
    const all = [...this.#older.values(), ...this.#recent.values(), ...this.#unacknowledgedCommits.values()];
    const unfinished = this.#unacknowledgedCommits.size;
    return recordChunks(encodeRecords(all, all.length - unfinished));
  }

  /** Replaces all decisions with those of a snapshot. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#unacknowledgedCommits.clear();
    this.#recent.clear();
    this.#older.clear();
    for await (const block of decodeBlocks(chunks, 'a snapshot of decisions')) {
      const { isOver, record } = codec.decode(block) as { readonly isOver: boolean; readonly record: unknown };
      const parsed = parseFields(record, RECORD_PARSERS);
      if (parsed === undefined) continue;
      if (isOver) this.#addFinished(parsed);
      else this.#unacknowledgedCommits.set(parsed.transaction, parsed);
    }
  }

  #record({ transaction, attempt, decision, participants }: DecisionRecord): DecisionRecord {
    const existing =
      this.#unacknowledgedCommits.get(transaction) ?? this.#recent.get(transaction) ?? this.#older.get(transaction);
    if (existing !== undefined) return existing;
    const record = { transaction, attempt, decision, participants };
    if (decision === 'committed') this.#unacknowledgedCommits.set(transaction, record);
    else this.#addFinished(record);
    return record;
  }

  #forget(transaction: string): void {
    const record = this.#unacknowledgedCommits.get(transaction);
    if (record === undefined) return;
    this.#unacknowledgedCommits.delete(transaction);
    this.#addFinished(record);
  }

  #addFinished(record: DecisionRecord): void {
    this.#recent.set(record.transaction, record);
    if (this.#recent.size < GENERATION_SIZE) return;
    this.#older = this.#recent;
    this.#recent = new Map();
  }
}

/** Encodes the records of a snapshot. The first `finishedCount` are flagged as finished (`isOver`). */
function* encodeRecords(records: readonly DecisionRecord[], finishedCount: number): Generator<Uint8Array> {
  for (const [i, record] of records.entries()) yield codec.encode({ isOver: i < finishedCount, record });
}

/**
 * Keeps decisions on a replicated log, such as a `RaftNode`. They are available while a majority of the members is up,
 * and any member can take over the transactions of another.
 *
 * @param log - a member of the log, whose state machine is `table`. It must forward proposals to the leader
 *   (`forwardProposals`): otherwise only the leader decides
 */
export function replicatedDecisions(log: ReplicatedLog<DecisionAnswer>, table: DecisionTable): DecisionLog {
  const propose = (command: Command): Promise<DecisionAnswer> => log.propose(codec.encode(command));
  return {
    record: async (record) => (await propose({ type: 'record', ...record }))!,
    forget: async (transaction) => void (await propose({ type: 'forget', transaction })),
    unfinished: async () => {
      await log.read();
      return table.unfinished;
    },
  };
}
