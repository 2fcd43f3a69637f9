import { expect, it } from 'vitest';
import { canReach } from '../../../src/raft/leader-log/membership.ts';
import { configurationEntry, configurationOf, entries, Server } from '../script.ts';

it.each([
  [false, 'leader'],
  [true, 'follower'],
])('with `leaseReads` %s, the only voter of an uncommitted configuration starts as %s', (leaseReads, role) => {
  const server = new Server('a', { members: ['a', 'b'], leaseReads });
  server.append('b', { entries: [configurationEntry(1, 1, configurationOf(['a']))] });
  server.stored();
  server.command({ type: 'leadIfAlone' });
  server.stored();
  expect(server.state.role).toBe(role);
});

it('a single-node cluster with `leaseReads` elects its leader immediately, in one election', () => {
  const server = new Server('a', { members: ['a'], leaseReads: true });
  for (let i = 0; i < 2; i++) {
    server.command({ type: 'leadIfAlone' });
    server.stored();
  }
  expect(server.state).toMatchObject({ role: 'leader', currentTerm: 1 });
});

it('a completed write advances `storedIndex` even if later entries were replaced meanwhile', () => {
  const server = new Server('a');
  server.append('b', { entries: entries(0, 1) });
  const { written } = server;
  server.append('b', { entries: entries(1, 1, 1) });
  server.append('c', { term: 2, prevLogIndex: 1, entries: entries(1, 2) });
  server.stored(written);
  expect(server.state.storedIndex).toBe(1);
});

it('a membership change needs a live quorum at every step, not only the first', () => {
  const current = configurationOf(['a', 'b', 'c']);
  const target = configurationOf(['a', 'd', 'e']);
  expect(canReach(current, target, ['a', 'b', 'c'])).toBe(false);
  expect(canReach(current, target, ['a', 'b', 'd'])).toBe(true);
});

it('a server does not reapply entries that it reads back from its log', () => {
  const server = new Server('a', { log: [1, 1, 1, 1], committed: 1 });
  Object.assign(server.state, { commitIndex: 3, readingForApply: true });
  const taken = server.command({ type: 'logRead', reader: 'a', entries: entries(0, 1, 1, 1, 1) });
  expect(taken.outputsOf('apply')).toEqual([{ type: 'apply', entries: entries(1, 1, 1) }]);
});
