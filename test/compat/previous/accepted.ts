/**
 * The commit whose tests `npm run test:previous` runs, unedited, against today's source. It is the last release, or a
 * later commit that differs from it only in private names. This one behaves like 0.4.0.
 */
export const RELEASE = 'fb23fad65';

/** Tests of the release that fail although no working program breaks. */
export interface Accepted {
  /** A corrected wrong result also needs a current test that fails on the release. */
  readonly reason: 'accepts more' | 'warns less' | 'internal or wording' | 'corrected wrong result';
  readonly change: string;
  /** Set if the tests can still pass by chance, as when a hash places servers with random ports. */
  readonly mayPass?: true;
  /** The full names of the tests, by file below `test`. `(the file)` stands for a file that does not load. */
  readonly tests: Readonly<Record<string, readonly string[]>>;
}

/** A failure that fits none of the reasons is a break: fix the source. */
export const ACCEPTED: readonly Accepted[] = [];
