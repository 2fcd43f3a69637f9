import { beforeEach, describe, expect, it } from 'vitest';
import type { TransactionChange, TransactionHistory, TransactionStore } from '../../../../src/entries/transaction.ts';

/** The store under test, and a way to advance its time. */
export interface TransactionStoreFixture {
  readonly store: TransactionStore;
  /** Advances the store's time by `ms`. */
  pass(ms: number): Promise<void>;
}

let count = 0;

/** Registers the conformance tests that every transaction store must pass. */
export function storeConformance(
  title: string,
  open: () => TransactionStoreFixture | Promise<TransactionStoreFixture>,
): void {
  describe(title, () => {
    let store: TransactionStore;
    let fixture: TransactionStoreFixture;
    let name: string;
    let id: string;
    beforeEach(async () => {
      fixture = await open();
      ({ store } = fixture);
      name = `transfer ${++count}`;
      id = `t${count}`;
    });
    const create = (of = id, dueInMs = 0) => store.create({ id: of, name, input: '{"amount":5}', dueInMs });
    const claim = (owner: string, leaseMs = 60_000, limit = 10) =>
      store.claim({ owner, names: [name], leaseMs, limit });
    const claimOne = async (owner = 'a') => (await claim(owner))[0]!;
    const ownCounts = async () => (await store.count()).find((found) => found.name === name);

    it('stores a new transaction with its initial fields', async () => {
      expect(await store.create({ id, name, input: 'input', owner: 'a', dueInMs: 60_000 })).toBeNull();
      const created = await store.get(id);
      expect(created).toMatchObject({ id, name, state: 'open', token: 1, owner: 'a', input: 'input', attempts: 0 });
      expect(created).toMatchObject({ output: null, problem: null });
      expect(await store.get(id)).toMatchObject({ id, input: 'input', steps: [] });
      expect(await store.get('another')).toBeNull();
    });

    it('returns the existing transaction when the same id is created again', async () => {
      await store.create({ id, name, input: 'first', owner: 'a', dueInMs: 0 });
      expect(await store.create({ id, name, input: 'second', owner: 'b', dueInMs: 0 })).toMatchObject({
        input: 'first',
        owner: 'a',
      });
    });

    it('assigns each due transaction to exactly one of several concurrent claimers', async () => {
      const ids = Array.from({ length: 12 }, (_, i) => `${id}-${i}`);
      for (const one of ids) await create(one);
      const claimed = await Promise.all(['a', 'b', 'c', 'd'].map((owner) => claim(owner, 60_000, 5)));
      const rest = await claim('e', 60_000, 12);
      expect([...claimed, rest].flat().map((one) => one.id)).toHaveLength(12);
      expect(new Set([...claimed, rest].flat().map((one) => one.id))).toEqual(new Set(ids));
    });

    it('claims at most `limit` transactions of the requested names, most overdue first', async () => {
      await create(`${id}-late`, 20_000);
      await create(`${id}-early`, 0);
      await fixture.pass(30_000);
      expect(await store.claim({ owner: 'a', names: ['other'], leaseMs: 60_000, limit: 9 })).toEqual([]);
      expect((await claim('a', 60_000, 1)).map((one) => one.id)).toEqual([`${id}-early`]);
    });

    it('rounds a fractional claim limit down, and claims nothing with a limit of 0', async () => {
      for (const end of 'xyz') await create(id + end);
      expect(await claim('a', 60_000, 0)).toEqual([]);
      expect(await claim('a', 60_000, 1.5)).toHaveLength(1);
    });

    const paid = { steps: [{ name: 'paid', value: '1' }] };
    const century = { dueInMs: 100 * 365 * 86_400_000 };
    const dueIds = async () => (await claim('b', 60_000, 100)).map((one) => one.id).sort();

    it.each(['in turn', 'at once'])(
      'suspends a transaction only if none of its wakeOn records exists yet (calls made %s)',
      async (how) => {
        const waits = [[], ['sent'], ['sent', 'paid'], ['paid'], ['paid'], ['paid']];
        for (const at of waits.keys()) {
          await create(`${id}-${at}`, 60_000);
          if (at !== 3) await store.update(`${id}-${at}`, 1, paid);
        }
        const calls: Promise<boolean>[] = [];
        for (const [at, wakeOn] of waits.entries()) {
          calls.push(store.suspend(`${id}-${at}`, at === 4 ? 2 : 1, century, wakeOn));
          if (how === 'in turn') await calls[at];
        }
        expect(await Promise.all(calls)).toEqual([true, true, true, true, false, true]);
        expect(await dueIds()).toEqual([`${id}-2`, `${id}-5`]);
        expect((await store.get(`${id}-3`))!.dueInMs).toBeGreaterThan(century.dueInMs - 60_000);
      },
    );

    it('`suspend` does not wake a transaction that the same call finishes', async () => {
      await create();
      await store.suspend(id, 1, { ...paid, state: 'aborted' }, ['paid']);
      expect(await dueIds()).toEqual([]);
    });

    it('rejects a record that expects the state `open` once the transaction is decided', async () => {
      await create();
      await store.update(id, 1, { state: 'aborting' });
      expect(await store.update(id, 1, { ...paid, state: 'open' })).toBe(false);
      expect(await store.get(id)).toMatchObject({ state: 'aborting', steps: [] });
    });

    it('counts a transaction as waiting only if it is not owned, due, failing or aborting', async () => {
      await store.create({ id, name, input: '', owner: 'a', ...century });
      const changes: TransactionChange[] = [
        { dueInMs: 0 },
        { attempts: 1 },
        { problem: 'stuck' },
        { state: 'aborting' },
        {},
        { state: 'committing' },
      ];
      const counts: unknown[] = [];
      for (const [at, change] of changes.entries()) {
        await create(`${id}-${at}`);
        await store.update(`${id}-${at}`, 1, { ...century, ...change });
        counts.push((await ownCounts())!.waiting);
      }
      expect(counts).toEqual([undefined, undefined, undefined, undefined, 1, 2]);
    });

    it("`overdueNames` lists each saga name once, until that saga's transactions have finished", async () => {
      const overdue = async (ms: number) => (await store.overdueNames(ms)).filter((found) => found === name);
      for (const end of 'xyz') await create(id + end);
      await fixture.pass(2000);
      expect([await overdue(1000), await overdue(60_000)]).toEqual([[name], []]);
      for (const end of 'xyz') await store.update(id + end, 1, { state: 'committed' });
      expect(await overdue(1000)).toEqual([]);
    });

    it('returns null for an invalid id', async () => {
      await create();
      expect(await store.get(`${id} `)).toBeNull();
    });

    it("lets a new owner claim an expired lease, and rejects the old owner's writes", async () => {
      await create();
      const [dead] = await claim('dead', 20_000);
      expect(await claim('b')).toEqual([]);
      await fixture.pass(30_000);
      const taken = await claimOne('b');
      expect([taken.owner, taken.token]).toEqual(['b', dead!.token + 1]);
      expect(await store.update(id, dead!.token, { state: 'committing' })).toBe(false);
      expect(await store.update(id, dead!.token, { steps: [{ name: 'debit', value: '1' }] })).toBe(false);
      expect(await store.get(id)).toMatchObject({ state: 'open', steps: [] });
    });

    it("renews an owner's own leases, but not leases that another owner has taken", async () => {
      await create(`${id}-kept`);
      await create(`${id}-lost`);
      await claim('a', 20_000);
      await store.renew('a', [`${id}-kept`], 60_000);
      await fixture.pass(30_000);
      expect((await claim('b', 20_000)).map((one) => one.id)).toEqual([`${id}-lost`]);
      await store.renew('a', [`${id}-kept`, `${id}-lost`], 60_000);
      await fixture.pass(30_000);
      expect((await claim('c')).map((one) => one.id)).toEqual([`${id}-lost`]);
    });

    const decisions: [TransactionChange['state'], TransactionChange['state'], boolean][] = [
      ['committing', 'committing', true],
      ['committing', 'committed', true],
      ['committing', 'aborting', false],
      ['committing', 'aborted', false],
      ['aborting', 'aborted', true],
      ['aborting', 'committing', false],
      ['aborting', 'committed', false],
      ['aborting', 'open', false],
      ['committed', 'committed', true],
      ['committed', 'aborted', false],
      ['committed', 'open', false],
      ['aborted', 'committed', false],
      ['committing', 'open', false],
      ['committed', 'aborting', false],
      ['aborted', 'committing', false],
      ['aborting', 'aborting', true],
    ];
    it.each(decisions)('the first decision wins: %s, then %s', async (first, second, isAllowed) => {
      await create();
      const { token } = await claimOne();
      expect(await store.update(id, token, { state: first!, output: 'first' })).toBe(true);
      expect(await store.update(id, token, { state: second!, output: 'second' })).toBe(isAllowed);
      expect(await store.get(id)).toMatchObject(isAllowed ? { state: second } : { state: first, output: 'first' });
    });

    it('keeps only the first result stored for each step', async () => {
      await create();
      const { token } = await claimOne();
      for (const [step, value] of [
        ['debit', '1'],
        ['credit', '{}'],
        ['debit', '2'],
      ] as const)
        expect(await store.update(id, token, { steps: [{ name: step, value }] })).toBe(true);
      const both = ['book', 'ship'].map((step) => ({ name: step, value: '2' }));
      expect(await store.update(id, token, { steps: both })).toBe(true);
      expect(await store.update(id, token - 1, { steps: both })).toBe(false);
      const valuesOf = (found: TransactionHistory | null) =>
        found?.steps.map(({ name: of, value }) => `${of} ${value}`);
      expect(valuesOf(await store.get(id))?.sort()).toEqual(['book 2', 'credit {}', 'debit 1', 'ship 2']);
      expect(await store.update(id, token, { dueInMs: 0 })).toBe(true);
      expect(valuesOf(await claimOne('b'))?.sort()).toEqual(['book 2', 'credit {}', 'debit 1', 'ship 2']);
    });

    it('stores a step result and a decision atomically', async () => {
      await create();
      const { token } = await claimOne();
      const pay = { name: 'pay', value: '1' };
      expect(await store.update(id, token, { state: 'committing', steps: [pay] })).toBe(true);
      expect(await store.update(id, token, { state: 'aborting', steps: [{ name: 'other', value: '1' }] })).toBe(false);
      expect(await store.get(id)).toMatchObject({ state: 'committing', steps: [pay] });
    });

    it.each([1, 3, 9])(
      'stores %i step results in the right transaction, and rejects those with a stale token',
      async (length) => {
        const ids = ['x', 'y', 'z'].map((end) => id + end);
        const stepsOf = (value: string) => Array.from({ length }, (_, at) => ({ name: `step ${at}`, value }));
        for (const one of ids) await create(one);
        await claim('a');
        for (const one of ids) {
          expect(await store.update(one, 1, { steps: stepsOf('former') })).toBe(false);
          expect(await store.update(one, 2, { steps: stepsOf(one), dueInMs: 0 })).toBe(true);
        }
        const claimed = (await claim('b')).map(({ id, steps }) => [id, new Set(steps)] as const);
        expect(new Map(claimed)).toEqual(new Map(ids.map((one) => [one, new Set(stepsOf(one))])));
      },
    );

    it('renews all listed leases except those of released or finished transactions', async () => {
      const ids = ['w', 'x', 'y', 'z'].map((end) => id + end);
      for (const one of ids) await create(one);
      await claim('a', 0);
      await store.update(ids[1]!, 2, { dueInMs: 0 });
      await store.update(ids[2]!, 2, { state: 'aborted' });
      await store.renew('a', ids, 60_000);
      expect(await claim('b')).toMatchObject([{ id: ids[1] }]);
      expect(await store.get(ids[2]!)).toMatchObject({ dueInMs: null });
    });

    it('cleans up by time since completion, and keeps decided but unfinished transactions', async () => {
      const states = ['aborted', 'committing', 'aborting', 'committed'] as const;
      for (const state of states) await create(id + state);
      for (const state of states) {
        if (state === 'committed') await fixture.pass(30_000);
        await store.update(id + state, 1, { state, steps: [{ name: 'pay', value: '1' }] });
      }
      await store.clean(29_000);
      const left = await Promise.all(states.map(async (state) => (await store.get(id + state))?.steps.length));
      expect(left).toEqual([undefined, 1, 1, 1]);
      expect((await claim('a')).map(({ state }) => state).sort()).toEqual(['aborting', 'committing']);
    });

    it('releases a claim and schedules the next attempt when dueInMs is set', async () => {
      await create();
      const { token } = await claimOne();
      expect(await store.update(id, token, { dueInMs: 20_000, attempts: 3, problem: 'no answer' })).toBe(true);
      expect(await claim('b')).toEqual([]);
      await fixture.pass(30_000);
      expect(await claimOne('b')).toMatchObject({ attempts: 3, problem: 'no answer', token: token + 1 });
      expect(await store.update(id, token + 1, { problem: null })).toBe(true);
      expect(await store.get(id)).toMatchObject({ attempts: 3, problem: null, owner: 'b' });
    });

    it('neither claims nor updates a finished transaction', async () => {
      await create();
      const { token } = await claimOne();
      await store.update(id, token, { state: 'committed', output: 'done' });
      expect(await claim('b')).toEqual([]);
      expect(await store.update(id, token, { problem: 'late', dueInMs: 0 })).toBe(false);
      expect(await store.update(id, token, { steps: [{ name: 'late', value: '1' }] })).toBe(false);
      expect(await store.get(id)).toMatchObject({ state: 'committed', output: 'done', dueInMs: null, steps: [] });
    });

    it('counts and lists unfinished transactions, oldest first', async () => {
      expect(await ownCounts()).toBeUndefined();
      for (const one of ['stuck', 'ended', 'waiting']) await create(`${id}-${one}`);
      for (const { id: of, token } of await claim('a')) {
        if (of === `${id}-stuck`) await store.update(of, token, { problem: 'undo fails', dueInMs: 0 });
        if (of === `${id}-ended`) await store.update(of, token, { state: 'aborted' });
      }
      await fixture.pass(10_000);
      const counted = (await ownCounts())!;
      expect(counted).toMatchObject({ open: 2, stuck: 1 });
      expect([counted.oldestMs >= 10_000, counted.overdueMs >= 10_000, counted.overdueMs <= counted.oldestMs]).toEqual([
        true,
        true,
        true,
      ]);
      const listed = async (options: { stuck?: boolean }) =>
        (await store.list({ ...options, limit: 1000 })).filter((one) => one.name === name).map((one) => one.id);
      expect(await listed({})).toEqual([`${id}-stuck`, `${id}-waiting`]);
      expect(await listed({ stuck: true })).toEqual([`${id}-stuck`]);
      expect(await store.list({ limit: 1 })).toHaveLength(1);
      expect(await store.list({ limit: 0 })).toEqual([]);
    });

    const records = (...names: string[]) => names.map((one) => ({ name: one, value: '{}' }));

    it('`get` returns the named step records that exist', async () => {
      await create();
      await store.update(id, 1, { steps: records('a', 'b', 'c') });
      const { steps } = (await store.get(id, ['a', 'missing', 'c']))!;
      expect(steps).toEqual(expect.arrayContaining(records('a', 'c')));
    });

    it('`woken` returns the transactions that have one of their own wakeOn records', async () => {
      for (const end of 'abc') await create(id + end).then(() => store.update(id + end, 1, { steps: records(end) }));
      const waits = Object.entries({ a: 'xa', b: 'ac', c: 'c', d: 'd' }).map(([end, names]) => ({
        id: id + end,
        wakeOn: [...names],
      }));
      expect(await store.woken(waits)).toEqual([`${id}a`, `${id}c`]);
    });

    it('renews leases while their transactions are being written', async () => {
      const ids = [...'abcdef'].map((end) => id + end);
      for (const one of ids) await store.create({ id: one, name, input: '', owner: 'a', dueInMs: 0 });
      const writes = ids.map((one) => store.update(one, 1, { attempts: 1 }));
      await Promise.all([...writes, writes[0]!.then(() => store.renew('a', ids, 60_000))]);
      expect(await claim('b')).toEqual([]);
    });

    it('restarts a transaction with only the new records, and keeps its input and age', async () => {
      await store.create({ id, name: 'before', input: 'input', owner: 'a', dueInMs: 60_000 });
      await store.update(id, 1, {
        state: 'committing',
        output: 'x',
        attempts: 2,
        problem: 'x',
        steps: records('a', 'b', 'c'),
      });
      await fixture.pass(10_000);
      const steps = [{ name: 'b', value: 'new' }];
      expect(await store.restart(id, 1, { name, steps, stepCount: 3 })).toBe(true);
      const found = (await store.get(id))!;
      expect(found).toMatchObject({ name, state: 'open', token: 2, input: 'input', steps });
      expect(found).toMatchObject({ owner: null, output: null, attempts: 0, problem: null });
      expect(found.ageMs).toBeGreaterThanOrEqual(10_000);
      expect(await claimOne()).toMatchObject({ id, token: 3 });
    });

    it.each([
      ['open', 2, 2],
      ['open', 1, 1],
      ['open', 1, 3],
      ['aborting', 1, 2],
      ['committed', 1, 2],
    ] as const)('rejects a restart in state %s with token %i and stepCount %i', async (state, token, stepCount) => {
      await create();
      await store.update(id, 1, { state, steps: records('a', 'b') });
      expect(await store.restart(id, token, { name, steps: [], stepCount })).toBe(false);
      expect(await store.get(id)).toMatchObject({ state, token: 1, steps: records('a', 'b') });
    });

    it('accepts either a restart or a concurrent record, never both', async () => {
      for (let reads = 0; reads < 6; reads++) {
        const one = `${id}-${reads}`;
        await create(one);
        const add = async () => {
          for (let i = 0; i < reads; i++) await store.get('another'); // varies the interleaving
          return store.update(one, 1, { steps: records('event') });
        };
        const [isAdded, isRestarted] = await Promise.all([
          add(),
          store.restart(one, 1, { name, steps: [], stepCount: 0 }),
        ]);
        expect([isRestarted, (await store.get(one))!.steps.length]).toEqual([!isAdded, Number(isAdded)]);
      }
    });

    it('deletes old finished transactions in batches', async () => {
      for (let i = 0; i < 4; i++) await create(`${id}-${i}`);
      const claimed = await claim('a');
      for (const one of claimed.slice(0, 3)) await store.update(one.id, one.token, { state: 'committed' });
      expect(await store.clean(3_600_000)).toBe(0);
      while ((await store.clean(0, 2)) === 2);
      const left = await Promise.all(claimed.map((one) => store.get(one.id)));
      expect(left.map((one) => one?.state ?? null)).toEqual([null, null, null, 'open']);
    });

    it('deletes step results with their transaction, so that the id can be reused', async () => {
      await create();
      await store.update(id, 1, { state: 'committed', steps: [{ name: 'pay', value: '{}' }] });
      while ((await store.clean(0)) > 0);
      expect(await create()).toBeNull();
      expect(await store.get(id)).toMatchObject({ state: 'open', steps: [] });
    });

    it.each(['', 'x'.repeat(129), 'space ', 'NUL \0', 'half \ud83d'])('refuses the id %j', async (wrong) => {
      await expect(create(wrong)).rejects.toMatchObject({ code: 'invalid-option' });
    });

    it.each([
      ['open', { attempts: 1 }, 'cba'],
      ['stuck', { problem: 'down' }, 'cba'],
      ['aborted', { state: 'aborted' }, 'abc'],
    ] as const)(
      'pages through the %s transactions in order, even if their timestamps are equal',
      async (filter, change, order) => {
        await store.create({ id: `${id}-x`, name, input: '', state: 'committing', dueInMs: 0 });
        for (const letter of 'cba') {
          const ids = [3, 2, 1].map((number) => `${id}-${letter}${number}`);
          await Promise.all(ids.map((one) => create(one).then(() => store.update(one, 1, change))));
          await fixture.pass(5);
        }
        const found: (readonly [number, string])[] = [];
        for (let size = -1; size < found.length;) {
          size = found.length;
          found.push(...(await store.browse({ filter, after: found.at(-1) ?? null, limit: 2 }))!);
        }
        const letters = found.flatMap(([, one]) => (one.startsWith(`${id}-`) ? one[id.length + 1] : []));
        expect(letters.join('')).toBe(order.replace(/./g, '$&$&$&'));
      },
    );

    it('does not mix up the steps of two transactions when one id is a prefix of the other', async () => {
      await create();
      await create(`${id}-long`);
      await store.update(`${id}-long`, 1, { steps: [{ name: 'pay', value: '{}' }] });
      expect(await store.get(id)).toMatchObject({ steps: [] });
    });
  });
}
