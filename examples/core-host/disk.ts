import { buffer } from 'node:stream/consumers';
import { messagePackCodec } from 'quorate/codec';
import type { Journal, JournalRecord } from 'quorate/core';

export interface Snapshot<Header> {
  readonly header: Header;
  readonly data: Uint8Array;
}

const group = 'log';
const codec = messagePackCodec();

/** A machine's records and its latest snapshot, in a journal. */
export class Disk<Record, Header> {
  snapshot: Snapshot<Header> | undefined;
  /** How many calls of `save` are running. The journal refuses all but the first. */
  saving = 0;
  readonly #journal: Journal;
  readonly #indexOf: (record: Record) => number;

  /** @param indexOf - the record's position in the journal's log, or 0 for a record such as the term and vote */
  constructor(journal: Journal, indexOf: (record: Record) => number) {
    this.#journal = journal;
    this.#indexOf = indexOf;
  }

  /** Passes on the snapshot's header, and then each record. Writes `initial` first if the journal is empty. */
  async load(initial: Record[], onHeader: (header: Header) => void, onRecord: (record: Record) => void): Promise<void> {
    let isEmpty = true;
    for await (const item of this.#journal.replay({ group })) {
      isEmpty = false;
      if (item.type === 'record') onRecord(codec.decode(item.record.data) as Record);
      else onHeader((this.snapshot = codec.decode(await buffer(item.chunks)) as Snapshot<Header>).header);
    }
    if (!isEmpty) return;
    await this.append(initial);
    for (const record of initial) onRecord(record);
  }

  append(records: readonly Record[]): Promise<void> {
    return this.#journal.append(this.#encode(records));
  }

  async read(from: number, to: number, maxBytes: number): Promise<Record[]> {
    const records = await this.#journal.read(group, from, to, { maxBytes });
    return records.map(({ data }) => codec.decode(data) as Record);
  }

  /**
   * Atomically stores a snapshot, drops the log below `keepFrom`, and replaces the other records with `carry`. Call it
   * as soon as the machine asks, even if the snapshot is still loading: a later call would erase a newer vote.
   */
  async save(load: () => Promise<Snapshot<Header>>, keepFrom: number, carry: readonly Record[]): Promise<void> {
    let snapshot: Snapshot<Header> | undefined;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield codec.encode((snapshot = await load()));
    }
    this.saving++;
    await this.#journal
      .checkpoint(group, chunks(), { keepFrom, carry: this.#encode(carry) })
      .finally(() => this.saving--);
    this.snapshot = snapshot;
  }

  #encode(records: readonly Record[]): JournalRecord[] {
    return records.map((record) => ({ group, index: this.#indexOf(record), data: codec.encode(record) }));
  }
}
