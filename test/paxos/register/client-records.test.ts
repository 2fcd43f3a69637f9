import { expect, it } from 'vitest';
import { parseRegisterMessage } from '../../../src/entries/paxos/core.ts';
import { toPatch } from '../../../src/paxos/register/patches.ts';
import { newCluster } from './node-cluster.ts';
import { ballot, ScriptedNode } from './script.ts';

const by = (client: string) => ({ once: { client, sequence: 1 } });

it('a change that returned `null` is deduplicated for a minute, and its register is forgotten later', async () => {
  const cluster = newCluster();
  const [a, b] = await cluster.startAll();
  await cluster.settled(a.change('k', 'set', null, by('x')));
  await cluster.clock.run(59_000);
  expect(await cluster.settled(b.change('k', 'set', 1, by('x')))).toBeNull();
  await cluster.clock.run(120_000);
  expect(a.status().registers).toBe(0);
});

it('`delete` forgets the client records of a register that a change set to `null`', async () => {
  const cluster = newCluster();
  const [a] = await cluster.startAll();
  await cluster.settled(a.change('k', 'set', null, by('x')));
  await cluster.settled(a.delete('k'));
  await cluster.clock.run(100);
  expect(a.status().registers).toBe(0);
});

it('retries of many clients get their results from a member that missed some changes', async () => {
  const cluster = newCluster();
  const [a, b] = await cluster.startAll();
  const add = (node: typeof a, n: number) => cluster.settled(node.change('k', 'add', 1, by(`c${n}`)));
  for (let n = 1; n <= 25; n++) await add(n % 3 === 0 ? b : a, n);
  await cluster.stop('c');
  await add(a, 26);
  const c = await cluster.start('c');
  await cluster.stop('b');
  await add(a, 27);
  for (let n = 1; n <= 28; n++) expect(await add(c, n)).toBe(n);
});

it('a patch omits unchanged client records, and is accepted only by an acceptor that has its base value', () => {
  const content = (length: number) => {
    const replies = Array.from({ length }, (_, value) => ({ client: `c${value}`, value }));
    const applied = Object.fromEntries(replies.map(({ client }) => [`client ${client}`, 1]));
    return { key: 'k', ballot: ballot(length, 'b'), next: null, value: length, applied, replies };
  };
  const patch = toPatch(content(101), { ...content(100), accepted: ballot(100, 'b') })!;
  expect(JSON.stringify(patch).length).toBeLessThan(400);
  expect(parseRegisterMessage({ type: 'accept', items: [{ ...patch, patch: undefined }] })).toBeUndefined();
  const node = new ScriptedNode();
  for (const [base, result] of [
    [99, 99],
    [100, 101],
  ] as const) {
    node.receive('b', 'accept', content(base));
    node.receive('b', 'accept', patch);
    expect(node.register('k')!.replies).toEqual(content(result).replies);
  }
});

it('a patch is refused if the codec has reordered the keys of its base', () => {
  const entries = Array.from({ length: 20 }, (_, n) => [`client c${n}`, 1] as const);
  const base = { key: 'k', ballot: ballot(100, 'b'), next: null, value: 1, replies: [] };
  const applied = Object.fromEntries(entries);
  const proposal = { ...base, ballot: ballot(101, 'b'), applied: { ...applied, 'client c5': 2 } };
  const node = new ScriptedNode();
  node.receive('b', 'accept', { ...base, applied: Object.fromEntries([...entries].reverse()) });
  node.receive('b', 'accept', toPatch(proposal, { ...base, applied, accepted: base.ballot })!);
  node.receive('b', 'accept', proposal);
  expect(node.register('k')!.applied).toEqual(proposal.applied);
});

it('a member with an older tombstone does not cause a newer tombstone to be collected early', async () => {
  const cluster = newCluster({ collectEveryMs: 1000 });
  const [a] = await cluster.startAll();
  await cluster.settled(a.change('k', 'set', 1));
  await cluster.stop('b');
  await cluster.settled(a.delete('k'));
  await cluster.stop('c');
  await cluster.start('b');
  await cluster.settled(a.change('k', 'set', null, by('x')));
  await cluster.clock.run(100);
  await cluster.start('c');
  await cluster.clock.run(5000);
  expect(await cluster.settled(a.change('k', 'set', 1, by('x')))).toBeNull();
});

it('a member with a large, outdated client table reads the newest value', async () => {
  const cluster = newCluster();
  const [a] = await cluster.startAll();
  for (let n = 1; n <= 20; n++) await cluster.settled(a.change('k', 'add', 1, by(`c${n}`)));
  await cluster.clock.run(100);
  await cluster.stop('c');
  await cluster.settled(a.change('k', 'add', 1));
  await cluster.clock.run(100);
  const c = await cluster.start('c');
  expect(await cluster.settled(c.change('k', 'add', 1))).toBe(22);
});

it('a patch is refused by an acceptor whose value has the same clients but a different ballot', () => {
  const contentAt = (round: number) => {
    const applied = Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`client c${n}`, round]));
    return { key: 'k', ballot: ballot(round, 'b'), next: null, value: round, applied, replies: [] };
  };
  const node = new ScriptedNode();
  node.receive('b', 'accept', contentAt(99));
  const base = { ...contentAt(100), accepted: ballot(100, 'b') };
  node.receive('b', 'accept', toPatch({ ...contentAt(100), ballot: ballot(101, 'b') }, base)!);
  expect(node.register('k')!.value).toBe(99);
});

it('retained tombstones leave capacity for new registers', async () => {
  const cluster = newCluster({ maxRegisters: 4 });
  const [a] = await cluster.startAll();
  for (let n = 0; n < 4; n++) {
    await cluster.settled(a.change(`k${n}`, 'set', null, by('x')));
    await cluster.clock.run(100);
  }
  expect(await cluster.settled(a.change('new', 'set', 1))).toBe(1);
});
