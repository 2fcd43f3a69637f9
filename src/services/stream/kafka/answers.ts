import type { QuorateError } from '../../../core/errors.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { MAX_APPEND_BYTES, recordBytes, type Append, type Appended, type NewRecord } from '../engine.ts';
import { findKafkaError, RECORD_REFUSED } from './errors.ts';
import type { OutgoingMessage } from './messages.ts';

/** One attempt to write appends to a topic. */
export interface Delivery {
  readonly topic: string;
  readonly appends: readonly Append[];
  readonly toMessages: (append: Append) => OutgoingMessage[];
  readonly signal: AbortSignal | undefined;
}

/**
 * The results that no caller has received yet. Kafka does not deduplicate by id, so a retry must send only the appends
 * without a result. A retry has the same record objects, and an append is known by its first.
 */
export class Answers {
  readonly #answers = new WeakMap<NewRecord, Appended>();

  lacking(appends: readonly Append[]): Append[] {
    return appends.filter(({ records }) => !this.#answers.has(records[0]!));
  }

  /** Notes that the appends of one partition were stored in this order. */
  accept(appends: readonly Append[], baseOffset: number): void {
    let next = baseOffset;
    for (const { records } of appends)
      this.#answers.set(records[0]!, { added: records.length, next: (next += records.length), version: null });
  }

  /** Notes an error that ends the appends. */
  refuse(appends: readonly Append[], refused: QuorateError): void {
    for (const { records } of appends) this.#answers.set(records[0]!, { refused });
  }

  /**
   * Returns the results and forgets them, so that the same records can be appended again.
   *
   * @throws an error that is not about the records of a single append
   */
  take(appends: readonly Append[]): Appended[] {
    const all = appends.map(({ records }) => this.#answers.get(records[0]!)!);
    for (const { records } of appends) this.#answers.delete(records[0]!);
    const errors = all.flatMap((answer) => ('refused' in answer ? [answer.refused] : []));
    const error = errors.find((one) => findKafkaError(one, RECORD_REFUSED) === undefined);
    if (error === undefined) return all;
    const hadNoEffect = errors.length === all.length && errors.every(({ outcome }) => outcome === 'failed');
    throw hadNoEffect ? error : withUnknownOutcome(error);
  }
}

/** The first appends of each partition that fit into one batch. A broker accepts 1 MiB by default. */
export function nextRequest(appends: readonly Append[]): Append[] {
  const sizes = new Map<number, number>();
  return appends.filter(({ partition, records }) => {
    const before = sizes.get(partition) ?? 0;
    const bytes = records.reduce((sum, record) => sum + recordBytes(record), before);
    sizes.set(partition, bytes);
    return before === 0 || bytes <= MAX_APPEND_BYTES;
  });
}
