import type { Plain } from '../../../core/codec/plain-type.ts';
import { plainType, decodeValue, type MergeType, type Site } from './type.ts';

/** A register that keeps all concurrent writes, until a later write replaces them. */
export class MergedMultiRegister<Value, Input = Plain<Value>> {
  /** The handle to this value's path in the replica's store. */
  readonly #location: Site;

  /** @internal */
  constructor(location: Site) {
    this.#location = location;
  }

  /** Copies of the current values: one, or several after concurrent writes. The order is the same on all replicas. */
  get(): Value[] {
    const entries = [...this.#location.entries].sort((a, b) => (a.actor < b.actor ? -1 : 1));
    return entries.map((entry) => decodeValue(entry) as Value).filter((value) => value !== undefined);
  }

  /**
   * Replaces all values that this replica sees with the given value, which must be plain data.
   * @throws NotEncodableError
   */
  set(value: Input): void {
    this.#location.write(value);
  }

  /** Removes all values that this replica sees. */
  delete(): void {
    this.#location.clear();
  }
}

const multiRegisterType = /* @__PURE__ */ plainType((location) => new MergedMultiRegister<unknown>(location));

/**
 * A {@link MergedMultiRegister} of plain data. Use it when no write may be lost, and the program or the user can
 * resolve conflicts.
 */
export function multiRegister<Value>(): MergeType<MergedMultiRegister<Value>> {
  return multiRegisterType as MergeType<MergedMultiRegister<Value>>;
}
