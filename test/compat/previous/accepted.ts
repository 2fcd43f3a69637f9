/**
 * The commit whose tests `npm run test:previous` runs, unedited, against today's source. It is the last release, or a
 * later commit that differs from it only in private names. This one behaves like 0.4.0.
 */
export const RELEASE = 'bd0d47005';

/** One test: its file below `test`, and its full name, which includes those of its `describe` blocks. */
export interface TestName {
  readonly file: string;
  readonly name: string;
}

/** A test of the release that fails although no working program breaks. */
export interface AcceptedFailure extends TestName {
  /** A part of the failure's message, so that the test cannot begin to fail for another reason unnoticed. */
  readonly failsWith: string;
  /** Set if the test can still pass by chance, as when a hash places servers with random ports. */
  readonly mayPass?: true;
}

/** A change, and the tests that it makes fail. A file that does not load needs a row in `renames.ts` instead. */
export type Accepted = { readonly change: string; readonly tests: readonly AcceptedFailure[] } & (
  | { readonly reason: 'accepts more' | 'warns less' | 'internal or wording' }
  | {
      readonly reason: 'corrected wrong result';
      /** One of today's tests that shows the wrong result. It is run against the release's source, and must fail. */
      readonly provenBy: TestName;
    }
);

/** A failure that fits none of the reasons is a break: fix the source. */
export const ACCEPTED: readonly Accepted[] = [];
