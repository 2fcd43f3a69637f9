import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { systemClock } from '../../../core/system.ts';
import { waitAtMost } from '../../../core/waiting/index.ts';
import { findDifference, show } from '../compare.ts';

/**
 * One test of a conformance kit. `run` resolves if the implementation passes, and rejects with a
 * {@link ConformanceError} if it does not. Cases are independent: run them in any order or in parallel, with any test
 * runner.
 */
export interface ConformanceCase {
  /** What is expected, as a sentence about the implementation. Unique within a kit, and stable. */
  readonly name: string;
  /** The rule in plain words, for a case whose name does not explain it. Its wording can change in any release. */
  readonly description?: string;
  /**
   * Runs the case on a new instance, and cleans up.
   *
   * @param context - the test runner's context. If the engine lacks an optional feature that the case needs, the case
   *   calls `context.skip(reason)`, which Vitest and `node:test` provide. Without that method it just resolves.
   */
  run(context?: unknown): Promise<void>;
}

/** An implementation does not do what a {@link ConformanceCase} expects. Code `not-conformant`. */
export class ConformanceError extends QuorateError {
  static override get name(): string {
    return 'ConformanceError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(message: string, cause?: unknown) {
    super('not-conformant', message, { cause });
  }
}

/**
 * Runs a case with a timeout, because a call that never settles would hang the tests without explanation. Keeps the
 * process alive meanwhile.
 */
export async function runWithTimeout(timeoutMs: number, run: () => Promise<void>): Promise<void> {
  const ended = run().then(() => true);
  if (await waitAtMost({ clock: systemClock, timeoutMs }, ended)) return;
  throw new ConformanceError(`expected the case to end within ${timeoutMs} ms; a call never settled`);
}

/** Adds a description to a case, since its name must not change. */
export function described(description: string, testCase: ConformanceCase): ConformanceCase {
  return { ...testCase, description };
}

class SkipError extends Error {}

/** Ends a {@link skippableCase} as skipped unless the engine has a feature. */
export function skipUnless(hasFeature: boolean, feature: string): asserts hasFeature {
  if (!hasFeature) throw new SkipError(`the engine lacks ${feature}`);
}

/** Creates a case that has a timeout, and whose body may call {@link skipUnless}. */
export function skippableCase(name: string, timeoutMs: number, body: () => Promise<void>): ConformanceCase {
  async function run(): Promise<void> {
    // eslint-disable-next-line prefer-rest-params -- Jest takes a declared parameter for `done`, and Vitest for fixtures
    const context = arguments[0] as { skip?(reason: string): void } | undefined;
    try {
      await runWithTimeout(timeoutMs, body);
    } catch (error) {
      if (!(error instanceof SkipError)) throw error;
      context?.skip?.(error.message);
    }
  }
  return { name, run };
}

/** Asserts a condition. @param expected - describes the expectation, to follow the word "expected" */
export function assert(condition: boolean, expected: string, actual?: unknown): asserts condition {
  if (!condition)
    throw new ConformanceError(`expected ${expected}${actual === undefined ? '' : `; saw ${show(actual)}`}`);
}

/** Asserts deep equality. @param label - describes the compared value */
export function assertEqual(label: string, actual: unknown, expected: unknown): void {
  const difference = findDifference(expected, actual);
  if (difference !== null) throw new ConformanceError(`${label}: ${difference}`);
}

/** Asserts that the call throws a `QuorateError` with this code. */
export function throws(label: string, code: string, call: () => unknown): void {
  let result: unknown;
  try {
    result = call();
  } catch (error) {
    if (isQuorateError(error, code)) return;
    throw new ConformanceError(`${label}: expected an error with code ${code}, saw ${show(error)}`, error);
  }
  throw new ConformanceError(`${label}: expected an error with code ${code}, but it returned ${show(result)}`);
}

/** Asserts that the call rejects with the expected `QuorateError` code, or with the exact error object. */
export async function rejects(label: string, expected: string | Error, call: () => Promise<unknown>): Promise<void> {
  const description =
    typeof expected === 'string' ? `an error with code ${expected}` : `the error "${expected.message}"`;
  let result: unknown;
  try {
    result = await call();
  } catch (error) {
    if (typeof expected === 'string' ? isQuorateError(error, expected) : error === expected) return;
    throw new ConformanceError(`${label}: expected ${description}, saw ${show(error)}`, error);
  }
  throw new ConformanceError(`${label}: expected ${description}, but it resolved with ${show(result)}`);
}
