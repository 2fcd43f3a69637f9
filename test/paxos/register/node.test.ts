import { describe, expect, it, vi } from 'vitest';
import { ChangeRejectedError, RegisterNode } from '../../../src/entries/paxos.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { changes, newCluster } from './node-cluster.ts';

describe('registers on three nodes', () => {
  it('any node can change, read and delete a register', async () => {
    const cluster = newCluster();
    const [a, b, c] = await cluster.startAll();
    expect(await cluster.settled(a.change('k', 'add', 2))).toBe(2);
    expect(await cluster.settled(b.change('k', 'add', 3))).toBe(5);
    expect(await cluster.settled(c.read('k'))).toBe(5);
    await cluster.settled(c.delete('k'));
    expect(await cluster.settled(a.read('k'))).toBeNull();
    await cluster.until('all have forgotten it', () => [a, b, c].every((node) => node.status().registers === 0));
  });

  it('changes and reads succeed while one node is down', async () => {
    const cluster = newCluster();
    const [a, b] = await cluster.startAll();
    await cluster.stop('c');
    await cluster.settled(a.change('k', 'add', 2));
    expect(await cluster.settled(b.read('k'))).toBe(2);
  });

  it('timeouts distinguish `failed` from `unknown` outcomes while two nodes are down', async () => {
    const cluster = newCluster({ callTimeoutMs: 1000 });
    const [a] = await cluster.startAll();
    await cluster.settled(a.change('known', 'add', 1));
    await cluster.stop('b');
    await cluster.stop('c');
    const [failed, unknown] = [a.change('new', 'add', 1), a.change('known', 'add', 1)];
    expect(await cluster.failure(failed)).toMatchObject({ code: 'timeout', outcome: 'failed' });
    expect(await cluster.failure(unknown)).toMatchObject({ code: 'timeout', outcome: 'unknown' });
  });

  it('a read times out after `callTimeoutMs`, and the error message names the read', async () => {
    const cluster = newCluster({ callTimeoutMs: 700 });
    const [a] = await cluster.startAll();
    await cluster.stop('b');
    await cluster.stop('c');
    const message = 'the read had no answer within 700 ms';
    expect(await cluster.failure(a.read('k'))).toMatchObject({ code: 'timeout', message });
  });

  it('a change with `once` is applied once when submitted on two nodes', async () => {
    const cluster = newCluster();
    const [a, b] = await cluster.startAll();
    const once = { client: 'shop', sequence: 7 };
    const both = Promise.all([a.change('k', 'add', 1, { once }), b.change('k', 'add', 1, { once })]);
    expect(await cluster.settled(both)).toEqual([1, 1]);
  });

  it("stored values are isolated from the caller's arguments and results", async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    const argument = { list: [1] };
    const set = a.change('k', 'set', argument);
    argument.list.push(2);
    const result = (await cluster.settled(set)) as typeof argument;
    result.list.push(3);
    expect(await cluster.settled(a.read('k'))).toEqual({ list: [1] });
  });

  it('a change function may mutate the current value', async () => {
    const cluster = newCluster();
    const [a, b] = await cluster.startAll();
    for (const item of ['x', 'y', 'z']) await cluster.settled(a.change('k', 'push', item));
    expect(await cluster.settled(b.read('k'))).toEqual(['x', 'y', 'z']);
  });
});

describe('a RegisterNode call', () => {
  it('rejects with ChangeRejectedError when the change function throws', async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    const error = await cluster.failure(a.change('k', 'refuse'));
    expect(error).toBeInstanceOf(ChangeRejectedError);
    expect(error).toMatchObject({ code: 'change-rejected', outcome: 'failed', reason: 'no' });
  });

  it.each([
    { options: { maxPendingChanges: 1 }, key: 'l', value: 1, code: 'overloaded' },
    { options: { maxRegisters: 1 }, key: 'l', value: 1, code: 'too-many-registers' },
    { options: { maxValueBytes: 20 }, key: 'k', value: 'x'.repeat(16), code: 'too-large' },
  ])('rejects with $code when it exceeds a limit', async ({ options, key, value, code }) => {
    const cluster = newCluster(options);
    const [a] = await cluster.startAll();
    const [first, second] = [a.change('k', 'set', 1), a.change(key, 'set', value)];
    expect(await cluster.failure(second)).toMatchObject({ code, outcome: 'failed' });
    await cluster.settled(first);
  });

  it.each([
    { key: '', message: /^key is ""/ },
    { key: 'x'.repeat(257), message: /^key is "x/ },
    { key: '\ud800', message: /^key is/ },
    {
      name: 'toString',
      message: /^name is "toString"; it must be the name of a function in changes: add, push, set, refuse/,
    },
    { argument: new Map(), message: /^argument is a value of type Map; it must be plain data/ },
    { once: { client: 'a b', sequence: 1 }, message: /^once.client is "a b"/ },
    { once: { client: 'a', sequence: 0 }, message: /^once.sequence is 0/ },
  ])('validates its arguments: $message', async ({ key = 'k', name = 'set', argument = 1, once, message }) => {
    const cluster = newCluster();
    const a = await cluster.start('a');
    await expect(a.change(key, name as 'set', argument, once && { once })).rejects.toThrow(message);
  });

  it('can be aborted with a signal', async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    const controller = new AbortController();
    const change = a.change('k', 'add', 1, { signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(change).rejects.toThrow('enough');
    await cluster.until('it is done', () => a.status().pending === 0);
  });

  it('waits until the node is admitted', async () => {
    const cluster = newCluster();
    const a = await cluster.start('a');
    const change = a.change('k', 'add', 1);
    await cluster.start('b');
    await cluster.clock.run(1000);
    expect(a.status()).toMatchObject({ admitted: false, waitingFor: ['c'], pending: 1 });
    await cluster.start('c');
    expect(await cluster.settled(change)).toBe(1);
  });
});

describe('RegisterNode', () => {
  it('keeps its registers across a restart', async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    await cluster.settled(a.change('k', 'add', 1));
    await cluster.stopAll();
    const [again] = await cluster.startAll();
    expect(await cluster.settled(again.read('k'))).toBe(1);
  });

  it('recovers its registers from peers after losing its journal', async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    await cluster.settled(a.change('k', 'add', 1));
    await cluster.stop('a');
    cluster.wipe('a');
    const again = await cluster.start('a');
    let admitted = 0;
    again.on('admitted', () => admitted++);
    await cluster.until('it takes part', () => again.status().admitted);
    await cluster.stop('b');
    expect(await cluster.settled(again.read('k'))).toBe(1);
    expect(admitted).toBe(1);
  });

  it('drops and counts malformed messages', async () => {
    const cluster = newCluster();
    const a = await cluster.start('a');
    const stranger = cluster.network.transport('b');
    stranger.channel('registers').send('a', { type: 'prepare', items: [{ key: 'k', ballot: null }] });
    await cluster.until('it arrives', () => a.status().malformed === 1);
    await stranger.close();
  });

  it('emits `failed` and closes when its journal fails', async () => {
    const cluster = newCluster();
    const [, b] = await cluster.startAll();
    await cluster.stop('a');
    const journal = cluster.journal('a');
    const a = await cluster.start('a', journal);
    const failures: unknown[] = [];
    a.on('failed', (error) => failures.push(error));
    journal.append = () => Promise.reject(new Error('bad sector'));
    expect(await cluster.failure(a.change('k', 'add', 1))).toMatchObject({ code: 'node-failed', outcome: 'unknown' });
    expect(failures).toEqual([new Error('bad sector')]);
    await expect(a.read('k')).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
    expect(await cluster.settled(b.change('k', 'add', 1))).toBeGreaterThan(0);
  });

  it('starts another checkpoint after a checkpoint fails', async () => {
    const cluster = newCluster({ checkpointEveryBytes: 1 });
    const journal = cluster.journal('a');
    const checkpoint = vi.spyOn(journal, 'checkpoint').mockRejectedValueOnce(new Error('checkpoint-under-way'));
    const [b, c] = [await cluster.start('b'), await cluster.start('c')];
    const a = await cluster.start('a', journal);
    await cluster.until('all take part', () => [a, b, c].every((node) => node.status().admitted));
    for (let i = 0; i < 3; i++) await cluster.settled(a.change('k', 'add', 1));
    expect(checkpoint.mock.calls.length).toBeGreaterThan(1);
  });

  it('stop() lets pending calls finish and rejects new calls', async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    const change = a.change('k', 'add', 1);
    const stopped = a.stop();
    await expect(a.read('k')).rejects.toMatchObject({ code: 'closed' });
    expect(await cluster.settled(change)).toBe(1);
    await cluster.settled(stopped);
  });

  it('concurrent stop() calls both resolve once the last pending call finishes', async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    const change = a.change('k', 'add', 1);
    await cluster.settled(Promise.all([change, a.stop(), a.stop()]));
  });

  it('close() during stop() rejects pending calls and lets stop() resolve', async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    const change = a.change('k', 'add', 1);
    const stopped = a.stop();
    await a.close();
    await expect(change).rejects.toMatchObject({ code: 'closed', outcome: 'unknown' });
    await cluster.settled(stopped);
    expect(a.status().pending).toBe(0);
  });

  it('close() rejects pending calls with an unknown outcome', async () => {
    const cluster = newCluster();
    const [a] = await cluster.startAll();
    const change = a.change('k', 'add', 1);
    await Promise.all([
      a.close(),
      a.stop(),
      expect(change).rejects.toMatchObject({ code: 'closed', outcome: 'unknown' }),
    ]);
  });

  it('rejects a `maxValueBytes` that is too large for its transport', async () => {
    const transport = new MemoryNetwork().transport('a');
    const channel = transport.channel('registers');
    Object.defineProperty(channel, 'supports', { value: { ordered: true, maxBytes: 100_000 } });
    const options = { transport, journal: new MemoryJournal(), members: { a: null }, changes, maxMessageBytes: 1000 };
    await expect(RegisterNode.open({ ...options, maxValueBytes: 90_000 })).rejects.toThrow(/^maxValueBytes is 90000/);
    await (await RegisterNode.open({ ...options, maxValueBytes: 50_000 })).close();
  });
});
