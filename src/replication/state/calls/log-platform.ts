import type { StateContext } from '../context.js';

/** `null` outside of commands, where nobody looks at it. */
let current: StateContext | null = null;
let used: string | null = null;

function use(name: string): StateContext {
  used = name;
  return current!;
}

const now = (): number => use('Date.now()').time;
const random = (): number => use('Math.random()').random();

/** `Date` with another present. */
const LogDate = /* @__PURE__ */ new Proxy(Date, {
  construct: (target, args: [], newTarget) =>
    Reflect.construct(target, args.length === 0 ? [use('new Date()').time] : args, newTarget) as object,
  apply: (Target) => new Target(use('Date()').time).toString(),
  get: (target, name) => (name === 'now' ? now : (Reflect.get(target, name) as unknown)),
});

/**
 * Runs commands with `Date` and `Math.random` of the log: those of the platform would give each member another state. Commands
 * are not async, so nobody else sees them.
 *
 * Compatibility: stored logs of calls replay correctly only with this. Replace no further global.
 */
export function withLogPlatform<Result>(context: StateContext, run: () => Result): Result {
  const { Date: date } = globalThis;
  const { random: chance } = Math;
  current = context;
  globalThis.Date = LogDate;
  Math.random = random;
  try {
    return run();
  } finally {
    globalThis.Date = date;
    Math.random = chance;
  }
}

/** What commands have used of it since the last call; `null` for nothing. */
export function takeUsed(): string | null {
  const name = used;
  used = null;
  return name;
}
