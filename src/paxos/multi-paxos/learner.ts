import { ApplyRules } from '../../host/consensus/applying.ts';
import { output, readVotes, type Node } from './context.ts';
import type { LogEntry } from './entry.ts';
import { entriesFrom } from './vote-log.ts';

/**
 * The learner role of Multi-Paxos: passes chosen (committed) entries to the state machine. Entries below
 * `log.memoryFrom` are no longer in memory, and are read from the journal's vote records.
 */
export const applyRules: ApplyRules<Node, LogEntry> = /* @__PURE__ */ new ApplyRules<Node, LogEntry>({
  committedIndex: ({ state }) => state.chosenIndex,
  isInstalling: ({ state }) => state.installing,
  entriesFrom: ({ state: { log, chosenIndex }, options }, from) =>
    from < log.memoryFrom ? null : entriesFrom(log, from, chosenIndex, options.maxApplyBytes),
  readFrom: (node, from) => readVotes(node, node.options.id, from, node.options.maxApplyBytes),
  output,
});
