/**
 * Range-based set reconciliation. Two replicas exchange checksums of key ranges. A range whose checksums differ is
 * split and compared again, until it is short enough to list its entries. A `settled` range needs no further exchange.
 */
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { MessageReader, MessageWriter, MIN_MESSAGE_BYTES, type Range } from './message.ts';
import type { RangeHash, RangeSum } from './page.ts';
import type { RangeSet } from './range-set.ts';

/** The number of parts into which a differing range is split. */
const PARTS = 16;

/** A range with at most this many entries is listed instead of split. */
const MAX_LISTED = 32;

/**
 * The maximum number of messages in a comparison. Two unchanging sets need about log16 of their size, plus one for each
 * answer that hits a size limit.
 */
const MAX_ROUNDS = 1000;

/** Options of {@link beginComparison} and {@link answerComparison}. */
export interface ComparisonOptions {
  /**
   * The maximum size of a message, in bytes; at least 8192.
   * @defaultValue 60000: a message of this size fits into one frame of every transport
   */
  readonly maxBytes?: number;
  /**
   * The maximum number of keys in one answer. Later answers have the remaining keys.
   * @defaultValue 1000: the values of that many keys fit into a few messages
   */
  readonly maxKeys?: number;
}

/** What {@link answerComparison} returns. */
export interface ComparisonAnswer {
  /**
   * Local keys that the other replica lacks or has in another version: send their values to that replica. A key may be
   * listed again later.
   */
  readonly keys: readonly string[];
  /** The message to send back; `null` when the comparison is complete. */
  readonly reply: Uint8Array | null;
}

/**
 * Returns the first message of a comparison, about 250 bytes. Send it to another replica, which passes it to
 * {@link answerComparison}.
 *
 * Among 100,000 keys of 32 bytes, finding one difference takes 5 messages and 959 bytes; 1000 differences take 13
 * messages and 291,000 bytes.
 *
 * @throws InvalidOptionError
 */
export function beginComparison(set: RangeSet, options: ComparisonOptions = {}): Uint8Array {
  const comparison = new Comparison(set, 0, options);
  comparison.describe('', null);
  return comparison.finish().reply!;
}

/**
 * Answers a message of a comparison. Both sides call it in turn until `reply` is `null`. No state is kept between
 * messages, so the sets may change meanwhile, and a lost message only ends the comparison. Start a new comparison from
 * time to time.
 *
 * @throws MalformedError when the message is not valid
 * @throws InvalidOptionError
 */
export function answerComparison(
  set: RangeSet,
  message: Uint8Array,
  options: ComparisonOptions = {},
): ComparisonAnswer {
  const reader = new MessageReader(message);
  const comparison = new Comparison(set, reader.round + 1, options);
  for (const range of reader.ranges()) if (!comparison.answer(range)) break;
  const { keys, reply } = comparison.finish();
  return { keys, reply: reader.round < MAX_ROUNDS ? reply : null };
}

/** Builds one message. Ranges that do not fit are summarized at its end, so that the peer compares them again. */
class Comparison {
  readonly #set: RangeSet;
  readonly #writer: MessageWriter;
  readonly #maxKeys: number;
  readonly #keys: string[] = [];

  constructor(set: RangeSet, round: number, options: ComparisonOptions) {
    const { maxBytes = 60_000, maxKeys = 1000 } = options;
    checkOptionKeys('a comparison', options, 'maxBytes maxKeys');
    this.#set = set;
    this.#writer = new MessageWriter(round, checkNumber('maxBytes', maxBytes, { min: MIN_MESSAGE_BYTES }));
    this.#maxKeys = checkNumber('maxKeys', maxKeys, { min: 1 });
  }

  finish(): ComparisonAnswer {
    return { keys: this.#keys, reply: this.#writer.finish() };
  }

  /** Answers the peer's statement about a range. Returns `false` if the message is full. */
  answer(range: Range & { readonly from: string }): boolean {
    const { from, to } = range;
    if (this.#keys.length === this.#maxKeys) return this.#close();
    switch (range.type) {
      case 'settled':
        return this.#append(range);
      case 'sum':
        return this.#compare(from, to, range);
      case 'list':
        return this.#compareList(from, to, range.hashes);
      case 'lacking': {
        const lacking = new Set(range.hashes.map(idOf));
        return this.#settle(
          to,
          this.#collect(from, to, (entry) => lacking.has(idOf(entry))),
          [],
        );
      }
    }
  }

  /**
   * Adds a range to the message: as a list of hashes if it is short, or else as the checksums of its parts. Returns
   * `false` if the message is full.
   */
  describe(from: string, to: string | null): boolean {
    const { count } = this.#set.sum(from, to);
    if (count > 0 && count <= MAX_LISTED) {
      const hashes = Array.from(this.#set.entries(from, to));
      return this.#append({ type: 'list', to, hashes });
    }
    for (const part of this.#set.parts(from, to, PARTS)) if (!this.#append({ type: 'sum', ...part })) return false;
    return true;
  }

  #compare(from: string, to: string | null, theirs: RangeSum): boolean {
    const ours = this.#set.sum(from, to);
    const isEqual = ours.count === theirs.count && ours.high === theirs.high && ours.low === theirs.low;
    if (isEqual) return this.#append({ type: 'settled', to });
    if (theirs.count > 0) return this.describe(from, to);
    return this.#settle(
      to,
      this.#collect(from, to, () => true),
      [],
    );
  }

  #compareList(from: string, to: string | null, hashes: readonly RangeHash[]): boolean {
    const theirs = new Map(hashes.map((hash) => [idOf(hash), hash]));
    const end = this.#collect(from, to, (entry) => !theirs.delete(idOf(entry)));
    return this.#settle(to, end, Array.from(theirs.values()));
  }

  /**
   * Collects up to `maxKeys` keys that the peer lacks. Always calls `isLacking` for every entry. Returns the first key
   * that did not fit, or `to`.
   */
  #collect(from: string, to: string | null, isLacking: (entry: RangeHash) => boolean): string | null {
    let end = to;
    let isFull = false;
    for (const entry of this.#set.entries(from, to)) {
      if (!isLacking(entry) || isFull) continue;
      isFull = this.#keys.length === this.#maxKeys;
      if (isFull) end = entry.key;
      else this.#keys.push(entry.key);
    }
    return end;
  }

  /**
   * Appends the final answer for a range, which requests any `hashes` that this side lacks. If the key limit cut the
   * range short (`end` is before `to`), also closes the message. Returns whether more ranges fit.
   */
  #settle(to: string | null, end: string | null, hashes: readonly RangeHash[]): boolean {
    const isAppended = this.#append(
      hashes.length === 0 ? { type: 'settled', to: end } : { type: 'lacking', to: end, hashes },
    );
    return isAppended && (end === to || this.#close());
  }

  #append(range: Range): boolean {
    return this.#writer.add(range) || this.#close();
  }

  /**
   * Ends a full message with one checksum of all remaining entries. Returns `false`, meaning that nothing more fits.
   */
  #close(): false {
    const { end } = this.#writer;
    if (end !== null) this.#writer.close(this.#set.sum(end, null));
    return false;
  }
}

/** Reduces a hash to a 53-bit number, which is enough to identify it among a few dozen. */
function idOf({ high, low }: RangeHash): number {
  return high * 2 ** 21 + (low >>> 11);
}
