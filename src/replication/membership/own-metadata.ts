import { InvalidOptionError } from '../../base/core/errors.js';
import { checkMetadata, MAX_METADATA_BYTES, MAX_METADATA_ENTRIES, utf8Length, type MemberMetadata } from './member.js';

/** This member's metadata: the base set by `setMetadata`, plus the entries set by `setMetadataEntry`. Immutable. */
export class OwnMetadata {
  /** The merged metadata. Entries come last, in the order in which they were last set. */
  readonly all: MemberMetadata;
  readonly #whole: MemberMetadata;
  readonly #entries: MemberMetadata;

  constructor(whole: MemberMetadata, entries: MemberMetadata = {}) {
    this.all = checkMetadata({ ...whole, ...entries });
    this.#whole = whole;
    this.#entries = entries;
  }

  /**
   * Replaces the base. Drops values that duplicate an entry, since they would remain after its removal.
   *
   * @throws InvalidOptionError
   */
  with(metadata: MemberMetadata): OwnMetadata {
    const given = Object.entries(checkMetadata(metadata));
    const whole = Object.fromEntries(given.filter(([name, value]) => this.#entries[name] !== value));
    const rest = '; the rest is used by setMetadataEntry, which a MemberRegistry also calls';
    requireRoom({ ...whole, ...this.#entries }, this.#entries, rest);
    return new OwnMetadata(whole, this.#entries);
  }

  /** @throws InvalidOptionError */
  withEntry(name: string, value: string | null): OwnMetadata {
    const { [name]: _, ...entries } = this.#entries;
    if (value === null) return new OwnMetadata(this.#whole, entries);
    const { [name]: __, ...others } = this.all;
    if (typeof value === 'string') requireRoom({ ...others, [name]: value }, others);
    return new OwnMetadata(this.#whole, { ...entries, [name]: value });
  }
}

const bytesOf = (metadata: MemberMetadata): number => utf8Length(Object.entries(metadata).flat().join(''));
const entriesOf = (metadata: MemberMetadata): number => Object.keys(metadata).length;

/** @param unchanged - the part of `all` that the call does not set @throws InvalidOptionError */
function requireRoom(all: MemberMetadata, kept: MemberMetadata, remark = ''): void {
  for (const [unit, sizeOf, limit] of [
    ['bytes', bytesOf, MAX_METADATA_BYTES],
    ['entries', entriesOf, MAX_METADATA_ENTRIES],
  ] as const) {
    if (sizeOf(all) <= limit) continue;
    const figures = `it needs ${sizeOf(all) - sizeOf(kept)} ${unit}, and ${limit - sizeOf(kept)} of ${limit} are free`;
    throw new InvalidOptionError('metadata', all, `smaller: ${figures}${remark}`);
  }
}
