import type ts from 'typescript';

/** What the tests use of compare.mjs. */
export class Comparison {
  readonly found: ReadonlyMap<string, unknown>;
  constructor(compiler: typeof ts, program: ts.Program, folders: readonly string[], isStrict: boolean);
  compareEntry(entry: string, before: ReadonlyMap<string, ts.Symbol>, now: ReadonlyMap<string, ts.Symbol>): void;
}
