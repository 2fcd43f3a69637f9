/**
 * Applies committed updates on every member. An update holds the changes of commands that the primary ran, and may be
 * split over several log entries, called parts. An epoch is one member's period as the primary.
 */
import { joinBytes } from '../../../core/bytes.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { replacedError } from '../../../host/log/log-errors.ts';
import type { CommittedCommand } from '../../../host/log/state-machine.ts';
import type { CommandAnswer, CallResult } from '../call-result.ts';
import { redo, visit } from '../change-log.ts';
import { readCall } from '../command.ts';
import type { StateContents } from '../contents.ts';
import type { MachineParts } from '../machine.ts';
import { ANNOUNCEMENT } from '../programs.ts';
import type { Store } from '../store.ts';
import { decodePart, decodeUpdate, isEpochStart, type UpdatePart, type Update } from './update.ts';

const APPLIED: CommandAnswer = { type: 'done' };

/** The answer to an entry or a command that had no effect. Clients resend their command on the code `overloaded`. */
export const NOT_APPLIED: CommandAnswer = { type: 'refused', code: 'overloaded' };

/** The queue that buffers the parts of an incomplete update, so that snapshots include them. */
const PARTS_QUEUE = '$parts';

/**
 * Applies a log of updates, which hold the changes that a primary computed. No user function runs here, so every
 * release reaches the same state. `chain` tracks the current primary's epoch and its last applied part, and
 * `speculation` holds this member's own uncommitted updates.
 */
export class UpdateLog {
  readonly #machine: MachineParts;

  constructor(parts: MachineParts) {
    this.#machine = parts;
  }

  /** Applies a part of an update, or the start of an epoch, which is answered with the epoch's index. */
  apply({ index, data }: CommittedCommand): CommandAnswer {
    const contents = this.#machine.contents();
    const { store, speculation } = contents;
    const chain = contents.chain!;
    if (isEpochStart(data)) {
      speculation.drop(replacedError());
      takeParts(store);
      Object.assign(chain, { epoch: index, sequence: 0 });
      contents.number = Math.max(contents.number, index);
      return { type: 'result', result: { value: index } };
    }
    const part = tryDecode(() => decodePart(data));
    if (part?.epoch !== chain.epoch || part.sequence !== chain.sequence + 1) return NOT_APPLIED;
    if (part.isLast && !this.#complete(contents, part)) return NOT_APPLIED;
    if (!part.isLast) store.collection(PARTS_QUEUE, 'queue').redo!(undefined, part.bytes);
    chain.sequence++;
    return APPLIED;
  }

  /** Applies the update that `part` completes. Returns `false` if the update is malformed. */
  #complete(contents: StateContents, part: UpdatePart): boolean {
    const { store, speculation } = contents;
    const earlier = takeParts(store);
    const pending = speculation.confirm(part);
    const bytes = pending !== null || earlier.length === 0 ? part.bytes : joinBytes([...earlier, part.bytes]);
    const update = pending?.update ?? tryDecode(() => decodeUpdate(bytes, store));
    if (update === null) return false;
    if (pending === null) {
      if (!speculation.isEmpty) speculation.drop(replacedError());
      visit(update.changes, redo);
    }
    this.#applyCommands(contents, update);
    this.#advance(contents, update);
    pending?.committed();
    return true;
  }

  /**
   * Replays the commands through the sessions, which make the same decisions as on the primary, and cache the results.
   */
  #applyCommands({ programs }: StateContents, { number, commands, results }: Update): void {
    const first = number - commands.length + 1;
    const resultOf = ({ index, data }: CommittedCommand): CallResult => {
      const call = data.length === 0 ? null : tryDecode(() => readCall(data));
      if (call !== null && 'name' in call && call.name === ANNOUNCEMENT) programs.announce(call);
      return results[index - first];
    };
    this.#machine.applyDeduplicated(
      commands.map((data, at) => ({ index: first + at, data })),
      resultOf,
    );
  }

  #advance(contents: StateContents, { number, time, version, isLast, commands, changes }: Update): void {
    const observer = this.#machine.observer();
    if (version !== contents.chain!.version) observer.changedAll();
    else if (observer.isWatching) visit(changes, observer.changed);
    contents.outages.applied(contents.chain!.epoch, contents.time, time, this.#machine.now());
    contents.number = number;
    contents.time = time;
    // The primary runs client commands only after all due timers, so an update with commands shows that no timer was
    // due at `time`. A migration counts as an outage, because timers may have been waiting for it.
    if (commands.length > 0) contents.outages.caughtUp(time);
    else if (version !== contents.chain!.version) contents.outages.add(time);
    contents.chain!.version = version;
    if (!isLast) return;
    // Stored format: the log switches back to calls. Enable batches, or commands would be numbered by their log index,
    // which may be below the numbers already used.
    contents.programs.beginBatches();
    contents.chain = null;
  }
}

/** Removes and returns the buffered parts. On a queue, `redo` pushes a value, or shifts one if given `undefined`. */
function takeParts(store: Store): Uint8Array[] {
  const queue = store.collection(PARTS_QUEUE, 'queue') as ReturnType<Store['collection']> & { readonly size: number };
  if (queue.size === 0) return [];
  const parts = Array.from(queue.records(), ([bytes]) => bytes as Uint8Array);
  for (const _ of parts) queue.redo!(undefined, undefined);
  return parts;
}

/**
 * Returns `null` for malformed data, which all members skip. Data of a later version still throws and stops this
 * member, since other members may understand it.
 */
function tryDecode<Value>(read: () => Value): Value | null {
  try {
    return read();
  } catch (error) {
    if (!isQuorateError(error) || error.code === 'unknown-format' || error.code === 'unknown-collection') throw error;
    return null;
  }
}
