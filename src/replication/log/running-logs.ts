import { sharedWeakMap } from '../../base/core/copies.ts';
import type { Journal } from '../../base/core/journal.ts';

const runningGroups = /* @__PURE__ */ sharedWeakMap<Journal, Set<string>>('runningGroups');

/** The groups of a journal on which a log node of this process is running. Each node adds and removes its own. */
export function runningGroupsOf(journal: Journal): Set<string> {
  return runningGroups.getOrInsertComputed(journal, () => new Set());
}
