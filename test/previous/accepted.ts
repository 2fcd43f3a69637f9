/** The last release. Its tests run unedited against today's source: `npm run test:previous`. */
export const RELEASE = 'b0a24604';

/** Tests of the release that fail although no working program breaks. */
export interface Accepted {
  /** A corrected wrong result also needs a test of today that fails on the release. */
  readonly reason: 'accepts more' | 'warns less' | 'internal or wording' | 'corrected wrong result';
  readonly change: string;
  /** The full names of the tests, by file below `test`. `(the file)` stands for a file that does not load. */
  readonly tests: Readonly<Record<string, readonly string[]>>;
}

/** A failure that fits none of the reasons is a break: fix the source. */
export const ACCEPTED: readonly Accepted[] = [];
