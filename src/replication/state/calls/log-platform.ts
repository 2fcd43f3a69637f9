/**
 * Makes `Date` and `Math.random` deterministic while replicated commands run, by swapping in versions that use the
 * log's time and random numbers.
 */
import type { StateContext } from '../context.ts';

/** The context of the running command. Only read while the globals are replaced. */
let current: StateContext | null = null;
let usedGlobal: string | null = null;

function recordUse(name: string): StateContext {
  usedGlobal = name;
  return current!;
}

const now = (): number => recordUse('Date.now()').time;
const random = (): number => recordUse('Math.random()').random();

/** A `Date` whose current time is the time of the log. */
const LogDate = /* @__PURE__ */ new Proxy(Date, {
  construct: (target, args: [], newTarget) =>
    Reflect.construct(target, args.length === 0 ? [recordUse('new Date()').time] : args, newTarget) as object,
  apply: (Target) => new Target(recordUse('Date()').time).toString(),
  get: (target, name) => (name === 'now' ? now : (Reflect.get(target, name) as unknown)),
});

/**
 * Runs commands with `Date` and `Math.random` replaced by deterministic versions, since the real ones would make
 * members diverge. Commands are synchronous, so no other code sees the replacements.
 *
 * Compatibility: existing logs were written with these replacements, and need them to replay correctly. Do not replace
 * any other global.
 */
export function withDeterministicGlobals<Result>(context: StateContext, run: () => Result): Result {
  const { Date: realDate } = globalThis;
  const { random: realRandom } = Math;
  current = context;
  globalThis.Date = LogDate;
  Math.random = random;
  try {
    return run();
  } finally {
    globalThis.Date = realDate;
    Math.random = realRandom;
  }
}

/** Returns the replaced global that commands used last, and resets it; `null` if none was used. */
export function takeUsedGlobal(): string | null {
  const name = usedGlobal;
  usedGlobal = null;
  return name;
}
