/** A usual mistake at one place, and what must come of it. */
export type Mistake = readonly [
  what: string,
  call: () => unknown,
  /** The right result, or a part of the message of the error or the warning. That part names the place. */
  outcome: { readonly gives: unknown } | { readonly refused: string } | { readonly warns: string },
];

/** The mistakes at each place that takes a user's function or a bare value. */
export type Mistakes = Readonly<Record<string, readonly Mistake[]>>;

/** Passes a value as a program without types would. */
export const untyped = (value: unknown): never => value as never;
