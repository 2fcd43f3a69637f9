import { InvalidOptionError } from '../../core/errors.ts';
import { checkMetadata, MAX_METADATA_BYTES, MAX_METADATA_ENTRIES, utf8Length, type MemberMetadata } from './member.ts';

/** This member's metadata: the base set by `setMetadata`, plus the entries set by `setMetadataEntry`. Immutable. */
export class OwnMetadata {
  /** The merged metadata. Entries come last, in the order in which they were last set. */
  readonly all: MemberMetadata;
  readonly #base: MemberMetadata;
  readonly #entries: MemberMetadata;

  constructor(base: MemberMetadata, entries: MemberMetadata = {}) {
    this.all = checkMetadata({ ...base, ...entries });
    this.#base = base;
    this.#entries = entries;
  }

  /**
   * Returns a copy with new base metadata. A name and value that were also set with `setMetadataEntry` are left out of
   * the base. Otherwise the value would stay visible through the base after that entry is removed.
   *
   * @throws InvalidOptionError
   */
  withBase(metadata: MemberMetadata): OwnMetadata {
    const pairs = Object.entries(checkMetadata(metadata));
    const base = Object.fromEntries(pairs.filter(([name, value]) => this.#entries[name] !== value));
    const remark = '; the rest is used by setMetadataEntry, which a MemberRegistry also calls';
    checkSize({ ...base, ...this.#entries }, this.#entries, remark);
    return new OwnMetadata(base, this.#entries);
  }

  /** Returns a copy with one entry set, or removed if `value` is `null`. @throws InvalidOptionError */
  withEntry(name: string, value: string | null): OwnMetadata {
    const { [name]: _, ...entries } = this.#entries;
    if (value === null) return new OwnMetadata(this.#base, entries);
    const { [name]: __, ...others } = this.all;
    if (typeof value === 'string') checkSize({ ...others, [name]: value }, others);
    return new OwnMetadata(this.#base, { ...entries, [name]: value });
  }
}

const bytesOf = (metadata: MemberMetadata): number => utf8Length(Object.entries(metadata).flat().join(''));
const entryCountOf = (metadata: MemberMetadata): number => Object.keys(metadata).length;

/**
 * Checks that the metadata is within the size limits.
 *
 * @param unchanged - the part of `all` that the call does not set
 * @throws InvalidOptionError
 */
function checkSize(all: MemberMetadata, unchanged: MemberMetadata, remark = ''): void {
  for (const [unit, sizeOf, limit] of [
    ['bytes', bytesOf, MAX_METADATA_BYTES],
    ['entries', entryCountOf, MAX_METADATA_ENTRIES],
  ] as const) {
    if (sizeOf(all) <= limit) continue;
    const figures = `it needs ${sizeOf(all) - sizeOf(unchanged)} ${unit}, and ${limit - sizeOf(unchanged)} of ${limit} are free`;
    throw new InvalidOptionError('metadata', all, `smaller: ${figures}${remark}`);
  }
}
