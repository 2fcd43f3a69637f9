import { messagePackCodec } from '../../../base/codec/messagepack.ts';
import { equalBytes } from '../../../base/core/bytes.ts';
import { QuorateError } from '../../../base/core/errors.ts';
import type { CallResult } from '../call-result.ts';
import type { StateCall } from '../command.ts';
import type { Store, Warn } from '../store.ts';
import type { CommandEffects } from './comparison.ts';
import { takeUsedGlobal } from './log-platform.ts';

/**
 * How many calls of each command are run twice, to check that it is deterministic. Mistakes show up early, and later
 * calls have no overhead.
 */
const CHECKED_RUNS = 100;

const codec = /* @__PURE__ */ messagePackCodec();

/** Detects non-determinism by running the first calls of each command twice, and comparing their effects. */
export class DeterminismCheck {
  readonly #warn: Warn;
  readonly #effects: CommandEffects;
  /** How often each command was run twice. */
  readonly #checkCounts = new Map<string, number>();

  /** @param effects - records the effects of the checked commands */
  constructor(warn: Warn, effects: CommandEffects) {
    this.#warn = warn;
    this.#effects = effects;
  }

  /**
   * Like `Store.run`, but first makes a trial run, rolls it back (`takeBack`), and compares the effects of the two
   * runs.
   */
  run(store: Store, call: StateCall, index: number, time: number): CallResult {
    const { name } = call;
    const checked = this.#checkCounts.get(name) ?? 0;
    if (checked >= CHECKED_RUNS) return store.run(call, index, time);
    this.#checkCounts.set(name, checked + 1);
    // Clear the record of any use of a replaced global by an earlier command.
    takeUsedGlobal();
    const first = encodeEffect(store, store.run(call, index, time));
    store.changes.takeBack();
    const result = store.run(call, index, time);
    const [usedGlobal, second] = [takeUsedGlobal(), encodeEffect(store, result)];
    this.#effects.record(index, name, second);
    if (usedGlobal !== null) {
      const remedy = 'use context.time or context.random()';
      this.#warnAbout(
        name,
        `${name} calls ${usedGlobal}, which was replaced by the log's time or random numbers; ${remedy}`,
      );
    } else if (!equalBytes(first, second)) {
      const remedy = 'so members will differ; make it depend only on the state, its arguments and its context';
      this.#warnAbout(name, `${name} had a different effect when it ran a second time, ${remedy}`);
    }
    return result;
  }

  /** Warns, and stops checking this command. */
  #warnAbout(name: string, message: string): void {
    this.#checkCounts.set(name, CHECKED_RUNS);
    this.#warn(new QuorateError('not-deterministic', message));
  }
}

/** Encodes the result and changes of the last command, using only data that survives a snapshot. */
function encodeEffect(store: Store, result: CallResult): Uint8Array {
  // Collections whose names start with `$` are internal.
  const collections = store.collections.filter(({ name }) => !name.startsWith('$')).map(({ collection }) => collection);
  return codec.encode([result ?? null, store.changes.effects(collections)]);
}
