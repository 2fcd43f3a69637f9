import { messagePackCodec } from '../../base/codec/messagepack.js';
import { QuorateError } from '../../base/core/errors.js';
import { refusalOf, requireSync, type CallResult } from './call-result.js';
import { ChangeLog } from './change-log.js';
import type { StateCall } from './command.js';
import { StateContext } from './context.js';
import type { AnyState, Collections } from './define.js';
import type { Effects } from './effects.js';
import { takeUsed } from './log-platform.js';
import { seal } from './seal.js';
import type { NamedCollection } from './snapshot.js';

/** Told of a function that may do something else on other members. */
export type Warn = (warning: QuorateError) => void;

/** How often each command is run twice: mistakes show early, and later runs cost nothing. */
const CHECKED_RUNS = 100;

const codec = /* @__PURE__ */ messagePackCodec();

type Functions = Readonly<Record<string, (state: object, ...args: readonly unknown[]) => unknown>>;

/** The collections of a state, and the functions that run on them. */
export class Store {
  readonly collections: readonly NamedCollection[];
  readonly context = new StateContext();
  readonly #definition: AnyState;
  readonly #changes = new ChangeLog();
  /** What functions get first. */
  readonly #state: object;
  readonly #warn: Warn | null;
  /** How often each command was run twice. */
  readonly #checked = new Map<string, number>();

  readonly #effects: Effects;
  /** Functions whose mistake was told. */
  readonly #mistakes = new Set<string>();

  /** @param effects - is told what commands did that were checked */
  constructor(definition: AnyState, warn: Warn | null, effects: Effects) {
    this.#definition = definition;
    this.#warn = warn;
    this.#effects = effects;
    const kinds = Object.entries(definition.collections as Collections);
    this.collections = kinds.map(([name, { kind, create }]) => ({ name, kind, collection: create(this.#changes) }));
    const byName = Object.fromEntries(this.collections.map(({ name, collection }) => [name, collection]));
    this.#state = Object.freeze({ ...byName, context: this.context });
  }

  /** Runs a command. What it throws is a result, too: then nothing has changed. */
  run(call: StateCall, index: number, time: number): CallResult {
    const isChecked = this.#warn !== null && (this.#checked.get(call.name) ?? 0) < CHECKED_RUNS;
    const result = isChecked ? this.#attemptTwice(call, index, time) : this.#attempt(call, index, time);
    if (result !== undefined && 'error' in result) this.#changes.takeBack();
    else this.#changes.keep();
    return result;
  }

  #attempt({ name, args }: StateCall, index: number, time: number): CallResult {
    this.context.begin(index, time);
    this.#changes.begin();
    return this.#resultOf(this.#definition.commands as Functions, name, args);
  }

  /** What depends on something else than the state, the arguments and the context shows when it runs again. */
  #attemptTwice(call: StateCall, index: number, time: number): CallResult {
    const { name } = call;
    this.#checked.set(name, (this.#checked.get(name) ?? 0) + 1);
    takeUsed();
    const first = this.#effectOf(this.#attempt(call, index, time));
    this.#changes.takeBack();
    const result = this.#attempt(call, index, time);
    const [used, second] = [takeUsed(), this.#effectOf(result)];
    this.#effects.note(index, name, second);
    if (used !== null) {
      const remedy = 'use context.time or context.random()';
      this.#warnOf(name, `${name} calls ${used}, and got the time or randomness of the log; ${remedy}`);
    } else if (!sameBytes(first, second)) {
      const why = 'so members will differ; let it depend on the state, its arguments and its context only';
      this.#warnOf(name, `${name} had a different effect when it ran a second time, ${why}`);
    }
    return result;
  }

  /** Once for each function. */
  #warnOf(name: string, message: string): void {
    this.#checked.set(name, CHECKED_RUNS);
    this.#warn!(new QuorateError('not-deterministic', message));
  }

  /** What a command returned, and left where it changed something. */
  #effectOf(result: CallResult): Uint8Array {
    const collections = this.collections.map(({ collection }) => collection);
    return codec.encode([result ?? null, this.#changes.effects(collections)]);
  }

  query({ name, args }: StateCall, time: number): CallResult {
    this.context.begin(0, time);
    return this.#resultOf(this.#definition.queries as Functions, name, args);
  }

  /** What a function returns, or why it throws. */
  #resultOf(functions: Functions, name: string, args: readonly unknown[]): CallResult {
    try {
      const value = functions[name]!(this.#state, ...args);
      requireSync(name, value);
      return value === undefined ? undefined : { value: seal(value) };
    } catch (error) {
      if (error instanceof TypeError || error instanceof ReferenceError) this.#tellMistake(name, error);
      return { error: refusalOf(error) };
    }
  }

  /** Callers get the message only, and whoever mends it needs the line. */
  #tellMistake(name: string, cause: Error): void {
    if (this.#warn === null || this.#mistakes.has(name)) return;
    this.#mistakes.add(name);
    this.#warn(new QuorateError('function-failed', `${name} threw ${cause.stack ?? cause.message}`, { cause }));
  }
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
