import type { MemberProblem } from './problems.js';

const finders = new WeakMap<object, () => readonly MemberProblem[]>();

/** Adds the problems of a part of this package to the status of its node, which pages and metrics read. */
export function addProblems(node: object, find: () => readonly MemberProblem[]): void {
  finders.set(node, find);
}

/** The current problems of {@link addProblems}. */
export function addedProblems(node: object): readonly MemberProblem[] {
  return finders.get(node)?.() ?? [];
}
