import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { MessageReader, MessageWriter, MIN_MESSAGE_BYTES, type Range } from './message.js';
import type { RangeHash, RangeSum } from './page.js';
import type { RangeSet } from './range-set.js';

/** Into how many parts a range is divided whose entries differ. */
const PARTS = 16;

/** Up to this many entries are listed instead. */
const MAX_LISTED = 32;

/** How many messages a comparison has at most. Two sets that do not change need about log16 of their size, and one for each full answer. */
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

/** One message in the making. What does not fit into it is summed up at its end, so that the other side asks for it again. */
class Comparison {
  readonly #set: RangeSet;
  readonly #writer: MessageWriter;
  readonly #maxKeys: number;
  readonly #keys: string[] = [];

  constructor(set: RangeSet, round: number, options: ComparisonOptions) {
    const { maxBytes = 60_000, maxKeys = 1000 } = checkOptions('options', options);
    checkOptionKeys('a comparison', options, 'maxBytes maxKeys');
    this.#set = set;
    this.#writer = new MessageWriter(round, checkNumber('maxBytes', maxBytes, { min: MIN_MESSAGE_BYTES }));
    this.#maxKeys = checkNumber('maxKeys', maxKeys, { min: 1 });
  }

  finish(): ComparisonAnswer {
    return { keys: this.#keys, reply: this.#writer.finish() };
  }

  /** Answers what the other side says of a range. Returns false when nothing more fits. */
  answer(range: Range & { readonly from: string }): boolean {
    const { from, to } = range;
    if (this.#keys.length === this.#maxKeys) return this.#close();
    switch (range.type) {
      case 'settled':
        return this.#say(range);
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

  /** Says what there is in a range: a list if it is short, else the sums of its parts. */
  describe(from: string, to: string | null): boolean {
    const { count } = this.#set.sum(from, to);
    if (count > 0 && count <= MAX_LISTED) {
      const hashes = Array.from(this.#set.entries(from, to));
      return this.#say({ type: 'list', to, hashes });
    }
    for (const part of this.#set.parts(from, to, PARTS)) if (!this.#say({ type: 'sum', ...part })) return false;
    return true;
  }

  #compare(from: string, to: string | null, theirs: RangeSum): boolean {
    const ours = this.#set.sum(from, to);
    const isEqual = ours.count === theirs.count && ours.high === theirs.high && ours.low === theirs.low;
    if (isEqual) return this.#say({ type: 'settled', to });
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
   * Collects the keys of those entries in a range that the other side lacks. Looks at all of them, and returns before which key it has
   * them all.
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

  /** Says what this side lacks of a range, which is done up to `end`. */
  #settle(to: string | null, end: string | null, hashes: readonly RangeHash[]): boolean {
    const isSaid = this.#say(hashes.length === 0 ? { type: 'settled', to: end } : { type: 'lacking', to: end, hashes });
    return isSaid && (end === to || this.#close());
  }

  #say(range: Range): boolean {
    return this.#writer.add(range) || this.#close();
  }

  #close(): false {
    const { end } = this.#writer;
    if (end !== null) this.#writer.close(this.#set.sum(end, null));
    return false;
  }
}

/** 53 bits of a hash as a number, to look for it among some dozen others. */
function idOf({ high, low }: RangeHash): number {
  return high * 2 ** 21 + (low >>> 11);
}
