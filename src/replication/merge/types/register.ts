import { compareHybridTimestamps, isHybridTimestamp, type HybridTimestamp } from '../../../clock/hybrid.ts';
import type { Plain } from '../../../core/codec/plain-type.ts';
import { isQuorateError } from '../../../core/errors.ts';
import type { Entry } from '../store.ts';
import { encodeWithPrefix, plainType, decodeValue, type MergeType, type Site } from './type.ts';

/** A last-writer-wins register. Of two concurrent writes, the one with the later timestamp wins on all replicas. */
export class MergedRegister<Value, Input = Plain<Value>> {
  /** The handle to this value's path in the replica's store. */
  readonly #location: Site;

  /** @internal */
  constructor(location: Site) {
    this.#location = location;
  }

  /** A copy of the value; `undefined` when there is none. */
  get(): Value | undefined {
    return winningWrite(this.#location.entries)?.value as Value | undefined;
  }

  /** Sets the value, which must be plain data. @throws NotEncodableError */
  set(value: Input): void {
    const { ms, counter } = this.#nextTimestamp();
    this.#location.writeBytes(encodeWithPrefix([ms, counter], value));
  }

  /** Removes the value. A concurrent write on another replica is kept. */
  delete(): void {
    this.#location.clear();
  }

  /**
   * Returns a timestamp later than the replaced values. A value whose timestamp is too far ahead is still replaced, but
   * does not advance the clock.
   */
  #nextTimestamp(): HybridTimestamp {
    const { clock } = this.#location.replica;
    const last = winningWrite(this.#location.entries);
    if (last === undefined) return clock.now();
    try {
      return clock.receive(last.stamp);
    } catch (error) {
      if (!isQuorateError(error, 'clock-offset')) throw error;
      return clock.now();
    }
  }
}

interface RegisterWrite {
  readonly stamp: HybridTimestamp;
  readonly actor: string;
  readonly value: unknown;
}

/**
 * The winning write: by timestamp, then by actor. Only each actor's last write counts, since its clock may have been
 * set back.
 */
function winningWrite(entries: readonly Entry[]): RegisterWrite | undefined {
  let winner: RegisterWrite | undefined;
  for (const entry of lastOfEachActor(entries)) {
    const write = parse(entry);
    if (write === undefined) continue;
    const order = winner === undefined ? 1 : compareHybridTimestamps(write.stamp, winner.stamp);
    if (order > 0 || (order === 0 && write.actor > winner!.actor)) winner = write;
  }
  return winner;
}

/** Returns each actor's newest entry. An actor can have several until the delta that removes the older ones arrives. */
function lastOfEachActor(entries: readonly Entry[]): Iterable<Entry> {
  if (entries.length < 2) return entries;
  const last = new Map<string, Entry>();
  for (const entry of entries) if (entry.count > (last.get(entry.actor)?.count ?? -1)) last.set(entry.actor, entry);
  return last.values();
}

function parse(entry: Entry): RegisterWrite | undefined {
  const parts = decodeValue(entry);
  if (!Array.isArray(parts)) return undefined;
  const [ms, counter, value] = parts as unknown[];
  const stamp = { ms, counter };
  return isHybridTimestamp(stamp) ? { stamp, actor: entry.actor, value } : undefined;
}

const registerType = /* @__PURE__ */ plainType((location) => new MergedRegister<unknown>(location));

/**
 * A {@link MergedRegister} of plain data: for titles, settings, and other values where one of two concurrent writes may
 * be lost.
 */
export function register<Value>(): MergeType<MergedRegister<Value>> {
  return registerType as MergeType<MergedRegister<Value>>;
}
