import { describe, expect, it, vi } from 'vitest';
import { Barrier, Mutex } from '../../../../src/entries/coordination.ts';
import { defineState, queue } from '../../../../src/entries/state.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { openCoordinator, saga } from '../../../../src/entries/transaction.ts';
import type { EmbeddedParts } from '../../../../src/services/app/embedded/parts.ts';
import { countAll, inCluster, writeToAll } from './cluster.ts';

const notes = defineState(
  { all: queue<number>() },
  { add: ({ all }, note: number) => void all.push(note) },
  { list: ({ all }) => [...all] },
);
const NUMBERS = Array.from({ length: 40 }, (_, number) => number);

describe.each(['client', 'follower'])('concurrent calls of a %s', (caller) => {
  it.each(['stops', 'vanishes'])('all succeed, and writes keep their order, when the leader %s', (fault) =>
    inCluster(
      'abc',
      async (cluster) => {
        const a = await cluster.startAll({ state: notes });
        const app: EmbeddedParts<typeof notes> =
          caller === 'client' ? cluster.client(notes) : await cluster.start('b', { state: notes });
        await Promise.all([writeToAll(app, 'first'), app.state.list()]);
        await a.member.transferLeadership('a');
        const calls: Promise<unknown>[] = [];
        for (const number of NUMBERS) {
          const id = `${100 + number}`;
          calls.push(app.state.add(number), app.store.put(`keys/${id}`, id), app.jobs.queue('mails').add(id));
          calls.push(app.streams.stream('sales').append({ data: id }), app.state.list(), app.store.get('first'));
          if (number % 4 === 0) calls.push(new Mutex(app.store, id).run(() => {}));
          if (number === 10) calls.push(fault === 'stops' ? cluster.stop('a') : a.store.transport.close());
          await cluster.sleep(number < 30 ? 1 : 300);
        }
        await Promise.all(calls);
        expect(await app.state.list()).toEqual(NUMBERS);
        const revisions = (await app.store.list('keys/')).entries.map(({ revision }) => Number(revision));
        expect(revisions).toEqual(revisions.toSorted((x, y) => x - y));
        expect((await countAll(app)).slice(1, 3)).toEqual([41, 41]);
      },
      2,
    )(),
  );
});

const WAITS = [
  'sagas.run',
  'sagas.result',
  'queue.result',
  'watch',
  'store.watch',
  'mutex.lock',
  'barrier.wait',
] as const;
/** A failed member passes these on to another leader, if there is one. */
const REQUESTS = ['sagas.start', 'stream.append', 'stream.read', 'queue.add'] as const;

it.each([
  ...[...WAITS, ...REQUESTS].map((call) => [call, 'a'] as const),
  ...WAITS.map((call) => [call, 'abc'] as const),
])('a pending `%s` rejects with `closed` when its member fails, in the cluster %s', (call, ids) =>
  inCluster(ids, async (cluster) => {
    const journal = new MemoryJournal();
    const others = Array.from(ids.slice(1), (id) => cluster.start(id, { state: notes }));
    const [a] = await Promise.all([cluster.start('a', { journal, state: notes }), ...others]);
    a.member.node.on('failed', () => {});
    await writeToAll(a, 'first');
    await using sagas = openCoordinator({ store: a.transactions, clock: cluster.clock, onError() {} });
    const waits = saga('waits', (step) => step.sleep('pause', 3_600_000));
    sagas.work([waits]);
    const mails = a.jobs.queue('mails');
    const calls = {
      'sagas.run': () => sagas.run(waits, 'one'),
      'stream.append': () => cluster.sleep(1001).then(() => a.streams.stream('sales').append({ data: 'x' })),
      'sagas.result': () => sagas.start(waits, 'one').then(() => sagas.result('one')),
      'sagas.start': () => cluster.sleep(1100).then(() => sagas.start(waits, 'one')),
      'stream.read': () => cluster.sleep(1100).then(() => Array.fromAsync(a.streams.stream('sales').read())),
      'queue.add': () => cluster.sleep(1100).then(() => mails.add('x')),
      'store.watch': () => Array.fromAsync(a.store.watch('')),
      'mutex.lock': () => new Mutex(a.store, 'a').lock().then(() => new Mutex(a.store, 'a').lock()),
      'barrier.wait': () => new Barrier(a.store, 'a', 2).wait(),
      'queue.result': async () => mails.result((await mails.add('x')).id),
      watch: () => Array.fromAsync(a.member.watch('list', [])),
    };
    const pending = calls[call]().catch((error: unknown) => error);
    await cluster.sleep(1000);
    vi.spyOn(journal, 'append').mockRejectedValue(new Error('the disk is broken'));
    await a.state.add(1).catch(() => {});
    expect(await Promise.race([pending, cluster.sleep(5000)])).toMatchObject({ code: 'closed' });
  })(),
);
