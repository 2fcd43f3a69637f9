import { messagePackCodec } from '../../../base/codec/messagepack.js';
import { MalformedError } from '../../../base/core/errors.js';
import type { Journal } from '../../../base/core/journal.js';
import type { Report } from '../../../base/core/report.js';
import { blocksIn } from '../../../io/driver/blocks.js';
import { RecordCheckpoints, recordChunks } from '../../../io/driver/record-checkpoints.js';
import { replayGroup } from '../../../io/driver/replay-group.js';
import type { CommitProtocol } from './protocol.js';
import { parseSettlement, Settlements, type Settlement, type SettlementRecord } from './settlements.js';

/** After how many bytes of records the journal is replaced by the transactions that are open. */
const CHECKPOINT_EVERY_BYTES = 4 * 1024 * 1024;

/** A record is a MessagePack value; a checkpoint has those that lead to the state as it is then. */
const codec = messagePackCodec();

/** The journal of a node, in a group of its own: the records of its protocol, and of what operators did. */
export class CommitJournal<Write = unknown, State = unknown> {
  readonly settlements = new Settlements();
  /** Whether the journal had no record when it was opened. */
  wasEmpty = true;
  readonly #journal: Journal;
  readonly #group: string;
  readonly #protocol: CommitProtocol<unknown, Write, State>;
  readonly #state: State;
  readonly #checkpoints: RecordCheckpoints;

  /**
   * Folds what the journal holds into a new state.
   *
   * @throws MalformedError when something else wrote it
   */
  static async recover<Write, State>(
    journal: Journal,
    group: string,
    protocol: CommitProtocol<unknown, Write, State>,
    state: State,
    report: Report,
  ): Promise<CommitJournal<Write, State>> {
    const recovered = new CommitJournal(journal, group, protocol, state, report);
    const replay = (data: Uint8Array): void => {
      recovered.wasEmpty = false;
      const value = codec.decode(data);
      const settlement = parseSettlement(value);
      if (settlement !== undefined) return recovered.settlements.set(settlement);
      const record = protocol.parseRecord(value);
      if (record === undefined) throw foreign(group, protocol.name);
      protocol.replay(state, record);
    };
    await replayGroup(
      journal,
      group,
      ({ data }) => replay(data),
      async (chunks) => {
        recovered.wasEmpty = false;
        for await (const block of blocksIn(chunks, 'a checkpoint of transactions')) replay(block);
      },
    );
    return recovered;
  }

  private constructor(
    journal: Journal,
    group: string,
    protocol: CommitProtocol<unknown, Write, State>,
    state: State,
    report: Report,
  ) {
    this.#journal = journal;
    this.#group = group;
    this.#protocol = protocol;
    this.#state = state;
    const chunks = (): AsyncIterable<Uint8Array> => recordChunks(this.#presentRecords());
    this.#checkpoints = new RecordCheckpoints({ journal, group, everyBytes: CHECKPOINT_EVERY_BYTES, chunks, report });
  }

  /** Makes records durable, which the state has already. */
  append(writes: readonly (Write | SettlementRecord)[]): Promise<void> {
    const records = writes.map((write) => ({ group: this.#group, index: 0, data: codec.encode(write) }));
    const stored = this.#journal.append(records);
    this.#checkpoints.appended(records);
    return stored;
  }

  /** Makes durable what an operator did. */
  async addSettlement(settlement: Settlement): Promise<void> {
    await this.append([{ type: 'settlement', ...settlement }]);
    this.settlements.set(settlement);
  }

  *#presentRecords(): Generator<Uint8Array> {
    for (const record of this.#protocol.recordsOf(this.#state)) yield codec.encode(record);
    for (const settlement of this.settlements.all) {
      yield codec.encode({ type: 'settlement', ...settlement } satisfies SettlementRecord);
    }
  }
}

function foreign(group: string, protocol: string): MalformedError {
  const remedy = 'open the node with the protocol that wrote it, or give it another group';
  return new MalformedError(`group ${group} of the journal was not written by ${protocol}; ${remedy}`);
}
