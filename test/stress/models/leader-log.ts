import type { NodeId } from '../../../src/entries/core.ts';
import type { LeaderLogCommand, LeaderLogOutput } from '../../../src/raft/leader-log/commands.ts';
import { configurationOf } from '../../../src/raft/leader-log/configuration.ts';
import type { Entry } from '../../../src/raft/leader-log/entry.ts';
import type { LeaderLogState } from '../../../src/raft/leader-log/state.ts';
import { normalizeWindow } from './send-window.ts';

/* Helpers shared by the models of all protocols built on `consensus/leader-log`. */

/** The cluster is bootstrapped in term 1, so the first election is for term 2. */
export const FIRST_TERM = 1;

/** `n1`, `n2` and so on. */
export function serverIds(size: number): readonly NodeId[] {
  return Array.from({ length: size }, (_, i) => `n${i + 1}`);
}

/** The first log entry of each initial member. */
export function bootstrapEntry(voters: readonly NodeId[]): Entry {
  const data = configurationOf(voters.map((id) => ({ id, address: null })));
  return { type: 'configuration', index: 1, term: FIRST_TERM, data };
}

/** Simulates a state machine that applies entries instantly. */
export function applyAtOnce(_: NodeId, output: LeaderLogOutput): readonly LeaderLogCommand[] {
  return output.type === 'apply' ? [{ type: 'applied', index: output.entries.at(-1)!.index }] : [];
}

/** Whether the server has applied a command. */
export function hasApplied({ log, lastApplied }: LeaderLogState): boolean {
  return log.entries.some(({ type, index }) => type === 'command' && index <= lastApplied);
}

/** Resets timestamps, which matter only to timing rules, so that equivalent states compare equal. */
export function normalize(state: LeaderLogState): void {
  state.leaderContact = -Infinity;
  state.askedAt = 0;
  for (const progress of state.change?.catchUp ?? []) progress.startedAt = 0;
  for (const peer of state.peers) peer.heardAt = 0;
  state.peers.forEach(normalizeWindow);
  if (state.earlyMessages?.length === 0) delete state.earlyMessages;
  state.unstored = state.unstored.map((entries) => ({ ...entries, at: 0 }));
}

/** Rebases the write counters by subtracting the writes that are already durable. */
export function renumber(state: LeaderLogState, by: number): void {
  state.writeCount -= by;
  state.hardStateWrite = Math.max(0, state.hardStateWrite - by);
  for (const entries of state.unstored) entries.write -= by;
}

/** Formats a message for a trace. */
export function describe({ type, ...fields }: { readonly type: string }): string {
  return `${type} ${JSON.stringify(fields)}`;
}

/** Recursively sorts every array of objects with an `id` by that id. */
export function sortById<T>(value: T): T {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (!Array.isArray(value)) {
    return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, sortById<unknown>(part)])) as T;
  }
  const items = value.map(sortById<unknown>) as { id?: unknown }[];
  const isSorted = !items.every((item) => typeof item?.id === 'string');
  return (isSorted ? items : items.sort((a, b) => ((a.id as string) < (b.id as string) ? -1 : 1))) as T;
}
