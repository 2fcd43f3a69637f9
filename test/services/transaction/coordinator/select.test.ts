import { beforeEach, describe, expect, expectTypeOf, it, vi } from 'vitest';
import { seededRandom } from '../../../../src/entries/core.ts';
import { saga, type AnySaga, type TransactionStore } from '../../../../src/entries/transaction.ts';
import { dyingStore, Scene } from './scene.ts';

const MINUTE = 60_000;
interface CartEvents {
  add: string;
  checkout: undefined;
}

let scene: Scene;
beforeEach(() => void (scene = new Scene()));
const sleep = (ms: number) => new Promise<void>((resolve) => scene.clock.after(ms, resolve));

/** Starts the saga as `t` on a worker, and returns a coordinator that runs no sagas. */
async function started(definition: AnySaga, input?: unknown) {
  const web = scene.open([]);
  scene.open([]).work([definition]);
  await web.start(definition, 't', input);
  await scene.clock.run(2000);
  return web;
}

const cart = saga('cart', async (step) => {
  const items: string[] = [];
  const next = async () => await step.select<CartEvents>({ events: ['checkout', 'add'] });
  for (let event = await next(); event.name === 'add'; event = await next()) {
    expectTypeOf(event.value).toEqualTypeOf<string>();
    items.push(event.value);
    await step('reserve', () => sleep(300));
  }
  return items;
});

describe('select', () => {
  it.each([0, 100, 5000])('takes events of several names in the order of sending, %i ms apart', async (gapMs) => {
    const web = await started(cart);
    for (const item of ['tea', 'milk', 'jam']) {
      expect(await web.send('t', 'add', item)).toBe(true);
      await scene.clock.run(gapMs);
    }
    await web.send('t', 'checkout');
    expect(await scene.settle(web.result('t'))).toEqual(['tea', 'milk', 'jam']);
    expect(scene.problems).toEqual([]);
  });

  it('resolves with null on a timeout, and leaves other names in the inbox', async () => {
    const web = await started(
      saga('s', async (step) => [
        await step.select({ events: ['a'], timeoutMs: MINUTE }),
        await step.select({ events: ['b'], timeoutMs: 0 }),
      ]),
    );
    await web.send('t', 'b', 1);
    expect(await scene.settle(web.result('t'))).toEqual([null, { name: 'b', value: 1, ageMs: 2000 }]);
  });

  it('takes only the events sent before `untilAgeMs`, even if no worker was running at that time', async () => {
    const auction = saga('auction', async (step) => {
      const bids = [];
      for (let bid; (bid = await step.select({ events: ['bid'], untilAgeMs: MINUTE }));) bids.push(bid.value);
      return { bids, late: (await step.closeInbox()).map(({ value }) => value) };
    });
    const web = scene.open([]);
    await web.start(auction, 't');
    for (const bid of [1, 2, 3]) {
      await web.send('t', 'bid', bid, { id: `${bid}` });
      await scene.clock.run(MINUTE / 2);
    }
    web.work([auction]);
    expect(await scene.settle(web.result('t'))).toEqual({ bids: [1, 2], late: [3] });
  });

  it('reads each event once across continueAsNew', async () => {
    const web = await started(
      saga('s', async (step, seen: string): Promise<string> => {
        const { name, value } = await step.select({ events: ['a', 'b', 'end'] });
        return name === 'end' ? seen : step.continueAsNew(seen + String(value));
      }),
      '',
    );
    for (const [index, name] of ['b', 'a', 'a', 'b', 'end'].entries())
      await web.send('t', name, index, { id: `${index}` });
    expect(await scene.settle(web.result('t'))).toBe('0123');
  });

  it('shares a queue with step.event', async () => {
    const web = await started(
      saga('s', async (step) => [
        await step.event('a'),
        (await step.select({ events: ['a'] })).value,
        await step.event('a'),
      ]),
    );
    for (const value of [1, 2, 3]) {
      await web.send('t', 'a', value, { id: `${value}` });
      await scene.clock.run(5000);
    }
    expect(await web.result('t')).toEqual([1, 2, 3]);
  });

  it('shows each of its names to operators', async () => {
    const { operator } = await started(cart);
    expect((await operator.get('t'))!.waits!.map(({ name }) => name)).toEqual(['checkout', 'add']);
  });

  it.each([{ events: [] }, { events: ['~a'] }, { events: ['a'], untilAgeMs: 1.8e12 }])(
    'rejects %j',
    async (options) => {
      const web = await started(saga('s', (step) => step.select(options)));
      expect((await web.operator.get('t'))!.problem).toContain('must be');
    },
  );
});

describe('unread events', () => {
  it('are reported with their ids when a saga with select ends', async () => {
    const web = await started(cart);
    await Promise.all([
      web.send('t', 'add', 'tea'),
      web.send('t', 'checkout'),
      web.send('t', 'add', 'jam', { id: 'click-3' }),
    ]);
    await scene.clock.run(MINUTE);
    expect(scene.problems).toEqual([expect.stringContaining('click-3')]);
  });

  it('are reported in a saga without select', async () => {
    const slow = saga('s', (step) => step('work', () => sleep(5000)));
    await scene.open([slow]).start(slow, 't');
    await scene.open([]).send('t', 'paid');
    await scene.clock.run(MINUTE);
    expect(scene.problems).toEqual([expect.stringContaining('unread events: paid')]);
  });
});

describe('closeInbox', () => {
  it('makes send refuse new events of any name, and still recognise redeliveries', async () => {
    const web = await started(
      saga('s', async (step) => {
        await step.select({ events: ['a'] });
        await step.closeInbox();
        await step.sleep('rest', MINUTE);
        await step.select({ events: ['a'] });
      }),
    );
    await web.send('t', 'a', 1, { id: '1' });
    await scene.clock.run(5000);
    const answers = [web.send('t', 'a', 1, { id: '1' }), web.send('t', 'a', 2, { id: '2' }), web.send('t', 'b')];
    expect(await Promise.all(answers)).toEqual([true, false, false]);
    await scene.clock.run(MINUTE);
    expect(scene.problems[0]).toContain('is closed');
  });

  it.each(Array.from({ length: 20 }, (_, seed) => seed))(
    'agrees with slow senders on the accepted events (seed %i)',
    async (seed) => {
      const random = seededRandom(seed);
      const slowStore = () =>
        new Proxy(scene.store, {
          get(store, key: keyof TransactionStore) {
            const method = Reflect.get(store, key) as ((...values: unknown[]) => Promise<unknown>) | undefined;
            return (
              method &&
              ((...values: unknown[]) =>
                sleep(random() * 20)
                  .then(() => method.apply(store, values))
                  .finally(() => sleep(random() * 20)))
            );
          },
        });
      const collect = saga('s', async (step) => {
        const first = await step.select({ events: ['a', 'b'] });
        return [first, ...(await step.closeInbox())].map(({ value }) => value);
      });
      const senders = [0, 1, 2].map(() => scene.open([collect], { store: slowStore() }));
      await scene.settle(senders[0]!.start(collect, 't'));
      const sends = Array.from({ length: 90 }, async (_, index) => {
        await sleep(index * 8);
        return (await senders[index % 3]!.send('t', index % 2 ? 'a' : 'b', index, { id: `${index}` })) ? [index] : [];
      });
      const accepted = (await scene.settle(Promise.all(sends))).flat();
      const read = (await scene.settle(senders[0]!.result('t'))) as number[];
      expect([read.sort((left, right) => left - right), scene.problems]).toEqual([accepted, []]);
    },
  );
});

describe('send', () => {
  it('stores and delivers a burst with a few reads of the history', async () => {
    const web = await started(
      saga('s', async (step) => {
        for (let left = 300; left > 0; left--) await step.select({ events: ['done'] });
      }),
    );
    const get = vi.spyOn(scene.store, 'get');
    await Promise.all(Array.from({ length: 300 }, (_, index) => web.send('t', 'done', index, { id: `${index}` })));
    await scene.settle(web.result('t'));
    expect(get.mock.calls.length).toBeLessThan(20);
  });

  it.each([undefined, 10, new Date(0)])('refuses a second event with the value %s and no id', async (value) => {
    const web = await started(saga('s', (step) => step.sleep('rest', MINUTE)));
    expect(await web.send('t', 'top-up', value)).toBe(true);
    await expect(web.send('t', 'top-up', value)).rejects.toMatchObject({ code: 'id-reused', outcome: 'failed' });
    await scene.clock.run(2 * MINUTE);
    await expect(web.send('t', 'top-up', value)).rejects.toMatchObject({ code: 'id-reused' });
  });

  it('accepts only one of two equal events without an id that two processes send at once', async () => {
    await started(saga('s', (step) => step.sleep('rest', MINUTE)));
    const sends = [2, 3].map((seed) => scene.open([], { random: seededRandom(seed) }).send('t', 'top-up', 10));
    expect(await Promise.allSettled(sends)).toMatchObject([{ value: true }, { reason: { code: 'id-reused' } }]);
  });

  it('delivers an event once to a function whose await was transpiled to then', async () => {
    const web = await started(
      saga(
        's',
        (step) =>
          new Promise((_, reject) => {
            const calls = [
              () => step('note', scene.logAction('run')),
              () => step.event('a'),
              () => step.continueAsNew(null),
            ];
            const resume = () => void Promise.resolve(calls.shift()!()).then(resume, reject);
            resume();
          }),
      ),
    );
    await web.send('t', 'a');
    await scene.clock.run(2000);
    expect(scene.log).toEqual(['run', 'run']);
  });
});

describe('an event that a sender of 0.4.0 stores after closeInbox', () => {
  it('is reported as unread', async () => {
    await started(
      saga('s', async (step) => {
        await step.select({ events: ['paid'], timeoutMs: 0 });
        await step.closeInbox();
        await step.sleep('rest', MINUTE);
      }),
    );
    const { token, steps } = (await scene.store.get('t'))!;
    const marker = steps.find(({ value }) => value.includes('isLast'))!;
    const value = JSON.stringify({ ageMs: 2000, result: '{}', id: 'payment-1', slot: 2 });
    await scene.store.update('t', token, { steps: [{ name: `${marker.name} ~2`, value }] });
    await scene.clock.run(2 * MINUTE);
    expect(scene.problems).toEqual([expect.stringContaining('payment-1')]);
  });
});

describe('the inbox', () => {
  it('stores concurrent events once each and in order, whatever their size', async () => {
    const web = await started(cart);
    const sends = ['a', 'b'.repeat(600_000), 'cc', 'cc', 'ddd'].map((item) =>
      web.send('t', 'add', item, { id: item[0] }),
    );
    await scene.settle(Promise.all([...sends, web.send('t', 'checkout', null, { id: 'end' })]), MINUTE);
    const items = (await scene.settle(web.result('t'))) as string[];
    expect(items.map(({ length }) => length)).toEqual([1, 600_000, 2, 3]);
  });

  it('accepts new values of a name that an earlier run has selected', async () => {
    const web = await started(
      saga('s', async (step, isFirst: boolean) => {
        await (isFirst ? step.select({ events: ['a'], timeoutMs: 0 }) : step.sleep('rest', MINUTE));
        return step.continueAsNew(false);
      }),
      true,
    );
    expect([await web.send('t', 'a', 1), await web.send('t', 'a', 2)]).toEqual([true, true]);
  });

  it('delivers an event that missed a `select` timeout to the next `select`, even with `timeoutMs: 0`', async () => {
    const definition = saga('s', async (step) => [
      await step.select({ events: ['a'], timeoutMs: 5000 }),
      await step.select({ events: ['a'], timeoutMs: 0 }),
    ]);
    const first = scene.open([definition]);
    await first.start(definition, 't');
    await scene.clock.run(2000);
    await scene.settle(first.close());
    await scene.clock.run(MINUTE);
    await scene.open([]).send('t', 'a', 1);
    expect(await scene.settle(scene.open([definition]).result('t'))).toMatchObject([null, { value: 1 }]);
  });

  it('does not count selected events as unread', async () => {
    const web = await started(
      saga('s', async (step) => {
        await step.select({ events: ['a'] });
        await step.sleep('rest', MINUTE);
      }),
    );
    await web.send('t', 'a', 'first');
    await scene.clock.run(2000);
    const sends = Array.from({ length: 1000 }, (_, index) => web.send('t', 'a', index));
    expect(await Promise.all(sends)).not.toContain(false);
  });
});

describe('a batch of events whose write arrives after closeInbox', () => {
  it('is refused as a whole', async () => {
    const web = await started(
      saga('s', async (step) => {
        await step('work', () => sleep(5000));
        await step.closeInbox();
        await step('work', () => sleep(MINUTE));
      }),
    );
    await web.send('t', 'a', null, { id: '1' });
    const update: TransactionStore['update'] = (...values) => sleep(9000).then(() => scene.store.update(...values));
    const slow = scene.open([], { store: { ...dyingStore(scene.store, Infinity), update } });
    const sends = ['1', '2', '3'].map((id) => slow.send('t', 'a', null, { id }));
    expect(await scene.settle(Promise.all(sends))).toEqual([true, false, false]);
  });
});
