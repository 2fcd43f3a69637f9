/** A common usage mistake and its expected outcome. */
export type Mistake = readonly [
  what: string,
  call: () => unknown,
  /** The expected result, or a substring of the error or warning that names the offending argument. */
  outcome: { readonly gives: unknown } | { readonly refused: string } | { readonly warns: string },
];

/** Mistakes, grouped by the API that accepts the callback or value. */
export type Mistakes = Readonly<Record<string, readonly Mistake[]>>;

/** Bypasses type checking, as a plain JavaScript caller would. */
export const untyped = (value: unknown): never => value as never;
