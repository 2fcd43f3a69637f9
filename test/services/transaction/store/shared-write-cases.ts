import { beforeAll, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/entries/core.ts';
import {
  MemoryTransactionStore,
  TransactionTable,
  type TransactionChange,
  type TransactionHistory,
  type TransactionStore,
} from '../../../../src/entries/transaction.ts';
import { MAX_BULK_LENGTH, MAX_BULK_STEPS } from '../../../../src/services/transaction/store/bulk-writes.ts';
import { BATCH_SIZE } from '../../../../src/services/transaction/store/shared-writes.ts';
import { seedsFor } from '../../../support/budget.ts';
import type { DatabaseFixture } from '../databases.ts';
import { connectionReset, intercept } from '../intercept.ts';

export const HOUR_MS = 3_600_000;

let count = 0;
export const newIds = (length: number): string[] => Array.from({ length }, () => `t${++count}`);
export const create = (store: TransactionStore, id: string, input = '') =>
  store.create({ id, name: 'test', input, owner: 'a', dueInMs: 9 * HOUR_MS });

function randomChange(random: () => number): TransactionChange {
  const pick = <Item>(...items: Item[]): Item => items[Math.floor(random() * items.length)]!;
  const result = () => ({ name: pick('a', 'b', 'c'), value: pick('1', '2', "it's $1?") });
  const parts: TransactionChange[] = [
    { state: pick('open', 'committing', 'aborting', 'committed', 'aborted') },
    { output: pick('', 'done', '5') },
    { attempts: pick(0, 1, 2) },
    { problem: pick(null, 'stuck') },
    { dueInMs: pick(HOUR_MS, 2 * HOUR_MS + 0.5) },
    { steps: pick([result()], [result(), result()]) },
  ];
  return Object.assign({}, ...parts.filter(() => random() < 0.3)) as TransactionChange;
}

/** Normalizes a history by removing time-dependent values. */
function normalize(history: TransactionHistory | null): unknown {
  const { dueInMs, steps } = history!;
  const results = steps.map(({ name, value }) => `${name} ${value}`).sort();
  return { ...history, ageMs: 0, dueInMs: dueInMs && Math.round(dueInMs / HOUR_MS), steps: results };
}

export function sharedWriteCases(fixture: DatabaseFixture): void {
  let store: TransactionTable;
  let statements: string[] = [];
  beforeAll(async () => {
    store = new TransactionTable(intercept(fixture.database, (text, run) => (statements.push(text), run())));
    await store.createTables();
  });
  const createMany = async (length: number): Promise<string[]> => {
    const ids = newIds(length);
    await Promise.all(ids.map((id) => create(store, id)));
    statements = [];
    return ids;
  };
  const countStatements = (start: string): number => statements.filter((text) => text.includes(start)).length;

  it.each(seedsFor(3, 20))(
    'concurrent updates match the same updates applied sequentially in memory (seed %i)',
    async (seed) => {
      const random = seededRandom(seed);
      const twin = new MemoryTransactionStore();
      const ids = await createMany(40);
      for (const id of ids) await create(twin, id);
      const calls = Array.from({ length: 250 }, () => {
        const id = ids[Math.floor(random() * (ids.length + 1))] ?? 'unknown';
        return [id, random() < 0.1 ? 2 : 1, randomChange(random)] as const;
      });
      const expected: boolean[] = [];
      for (const call of calls) expected.push(await twin.update(...call));
      expect(await Promise.all(calls.map((call) => store.update(...call)))).toEqual(expected);
      for (const id of ids) expect(normalize(await store.get(id))).toEqual(normalize(await twin.get(id)));
    },
  );

  it('concurrent creates keep the first transaction with each id', async () => {
    const [old] = await createMany(1);
    const [alone, a, b] = newIds(3);
    const found = await Promise.all([alone, a, old, b, a].map((id, at) => create(store, id!, `call ${at}`)));
    expect(found.map((record) => record?.input)).toEqual([undefined, undefined, '', undefined, 'call 1']);
  });

  it('concurrent creates share one INSERT per batch', async () => {
    statements = [];
    await Promise.all(newIds(1 + BATCH_SIZE + 3).map((id) => create(store, id)));
    expect(countStatements('INSERT')).toBe(3); // the first write runs alone
  });

  it('batched updates use one statement for step results and one for final states', async () => {
    const end = (id: string) =>
      store.update(id, 1, { state: 'committed', output: id, steps: [{ name: 'a', value: id }] });
    await Promise.all((await createMany(1 + BATCH_SIZE)).map(end));
    expect([countStatements('INSERT'), countStatements('SET output')]).toEqual([2, 2]);
  });

  it.each([
    [MAX_BULK_LENGTH, 1, 2],
    [MAX_BULK_LENGTH + 1, 1, 5],
    [1, MAX_BULK_STEPS, 2],
    [1, MAX_BULK_STEPS + 1, 5],
  ])('updates are batched only if they are small: %i characters, %i results', async (length, results, updates) => {
    const steps = Array.from({ length: results }, (_, at) => ({ name: `${at}`, value: '' }));
    const ids = await createMany(5);
    await Promise.all(ids.map((id) => store.update(id, 1, { output: 'x'.repeat(length), steps })));
    expect([countStatements('SET output'), (await store.get(ids[4]!))!.steps.length]).toEqual([updates, results]);
  });

  it('creates with large inputs are not batched', async () => {
    statements = [];
    await Promise.all(newIds(5).map((id) => create(store, id, 'x'.repeat(MAX_BULK_LENGTH + 1))));
    expect(countStatements('INSERT')).toBe(5);
  });

  it('batched writes are not retried when the response to their COMMIT is lost', async () => {
    const ids = await createMany(4);
    let commits = 0;
    let isShared = false;
    const cutting = new TransactionTable(
      intercept(fixture.database, async (text, run) => {
        const rows = await run();
        if (text === 'COMMIT' && isShared && ++commits === 1) throw connectionReset();
        return rows;
      }),
    );
    const end = (id: string): Promise<boolean> => cutting.update(id, 1, { state: 'committed' });
    const [alone, ...shared] = ids.map(end); // the first write runs alone
    const ends = Promise.allSettled(shared);
    isShared = await alone!;
    expect(await ends).toMatchObject(shared.map(() => ({ reason: { code: 'commit-unknown', outcome: 'unknown' } })));
    for (const id of ids) expect(await store.get(id)).toMatchObject({ state: 'committed' });
  });

  it('an invalid step name in one write does not fail the rest of the batch', async () => {
    const ids = await createMany(5);
    const ends = await Promise.allSettled(
      ids.map((id, at) => store.update(id, 1, { steps: [{ name: at === 2 ? 'NUL \0' : 'a', value: '' }] })),
    );
    expect(ends.map(({ status }) => status === 'fulfilled')).toEqual([true, true, false, true, true]);
  });
}
