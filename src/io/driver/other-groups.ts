import type { Journal } from '../../base/core/journal.js';
import { warn, type LogOptions } from '../../base/core/report.js';

/** The journals on which a node has been opened. */
const used = /* @__PURE__ */ new WeakSet<Journal>();

/**
 * Warns if the first node on a file journal begins empty beside the data of other groups. That may be a wrong
 * directory. It may also be a new group of a shared journal, so it is not refused.
 */
export function warnOfOtherGroups(journal: Journal, group: string, options: LogOptions): void {
  if (used.has(journal)) return;
  used.add(journal);
  const stored = (journal as { groupsWithData?(): string[] }).groupsWithData?.() ?? [];
  if (stored.length === 0 || stored.includes(group)) return;
  const found = `the group ${group} begins empty in a journal that holds ${stored.join(', ')}`;
  warn(options, 'journal-mismatch', `${found}; unless the group is new, check the directory and the option group`);
}
