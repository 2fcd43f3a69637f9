// A part that reads from an outside source must tell "there is nothing" from an answer that was refused, failed or is
// malformed. Each row gives a part its bad answers, both as the first answer and after a good one.
import { describe, expect, it } from 'vitest';
import { reasonOf } from '../../../src/core/reason.ts';

/** A good answer. The source holds a list of this length, or a value with this number. */
export type Good = 2 | 3;

/** Makes the source give an answer, and returns the number that the part has afterwards. */
type Give<Answer> = (answer: Answer) => unknown;

interface Row<Bad> {
  /** The bad answers by their description. No bad answer is a number. */
  readonly bad: Readonly<Record<string, Bad>>;
  /** Matches the code or the message of the error. */
  readonly error: RegExp;
}

interface Reader<Bad> extends Row<Bad> {
  /** Opens the part. The answer 0 means that the source has nothing. */
  readonly open: () => Give<Good | 0 | NoInfer<Bad>> | Promise<Give<Good | 0 | NoInfer<Bad>>>;
}

interface Follower<Bad> extends Row<Bad> {
  /** Opens the part. Its number is `undefined` until it has used an answer. */
  readonly open: (onError: (error: unknown) => void) => Give<Good | NoInfer<Bad>> | Promise<Give<Good | NoInfer<Bad>>>;
}

const textOf = (error: unknown): string => `${String((error as { code?: string }).code)}: ${reasonOf(error)}`;

/** Tests a call that reads its source each time. */
export function describeReader<Bad>(name: string, { bad, error, open }: Reader<Bad>): void {
  describe(name, () => {
    it.each(Object.entries(bad))('rejects on %s, and returns nothing only if there is nothing', async (_, answer) => {
      const give = await open();
      const results: unknown[] = [];
      for (const next of [answer, 0, 2, answer, 3] as const)
        results.push(await (async () => give(next))().catch(textOf));
      expect(results).toEqual([expect.stringMatching(error), 0, 2, expect.stringMatching(error), 3]);
    });
  });
}

/** Tests a part that keeps the last answer of its source. */
export function describeFollower<Bad>(name: string, { bad, error, open }: Follower<Bad>): void {
  describe(name, () => {
    it.each(Object.entries(bad))('reports %s, and keeps its state until the next good answer', async (_, answer) => {
      const reports: string[] = [];
      const give = await open((reported) => void reports.push(textOf(reported)));
      const results: unknown[] = [];
      for (const next of [answer, 2, answer, 3] as const) results.push([await give(next), reports.splice(0)[0]]);
      expect(results).toEqual([
        [undefined, expect.stringMatching(error)],
        [2, undefined],
        [2, expect.stringMatching(error)],
        [3, undefined],
      ]);
    });
  });
}

/** A source that gives the answer in `answer`. */
export class Source<Bad> {
  answer: number | Bad = 0;

  /** Returns the answer, or throws it if it is an error. */
  read(): number | Exclude<Bad, Error> {
    if (this.answer instanceof Error) throw this.answer;
    return this.answer as number | Exclude<Bad, Error>;
  }

  /** Returns a function that sets the answer, and then runs `call`. */
  giveTo<Result>(call: () => Result): (answer: number | Bad) => Result {
    return (answer) => ((this.answer = answer), call());
  }
}

/** Creates an error with the fields that a driver or Node.js would set. */
export function failure(message: string, fields: object = { code: message }): Error {
  return Object.assign(new Error(message), fields);
}

/** The numbers from 1 to `length`. */
export const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at + 1);

/** Reads an endless iterable in the background, and returns a function that gives its latest value. */
export function latestOf<Value>(values: AsyncIterable<Value>): () => Value | undefined {
  let latest: Value | undefined;
  void (async () => {
    for await (const value of values) latest = value;
  })();
  return () => latest;
}
