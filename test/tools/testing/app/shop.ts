import assert from 'node:assert/strict';
import type { App } from 'quorate/app';
import { openTestApp, type TestHost } from 'quorate/app/testing';
import { rpcClient, rpcServer } from 'quorate/rpc';
import { api, shopState, startShop } from '../../../../examples/shop/shop.ts';

const STOCK = 1000;

/** Sleeps using the global `setTimeout`, as application code would. */
export const sleep = (ms: number) => new Promise<void>((resolve) => globalThis.setTimeout(resolve, ms));

/** A pivot step that is refused after a lost attempt needs an operator. The other steps are still compensated. */
const awaitsOperator = ({ input, problem }: { input: string; problem: string | null }) =>
  input.includes('"broke"') && problem?.includes('the step may have happened') === true;

interface ShopRun {
  readonly seed: number;
  /** How long customers keep ordering while faults are injected. */
  readonly ms: number;
  /** Maps a step's key to the idempotency key sent to the bank. */
  readonly keyOf?: (key: string) => string;
}

/** Runs the shop under faults, checks that orders, charges, stock and mails are consistent, and returns the trace. */
export async function runShop({ seed, ms, keyOf = (key) => key }: ShopRun): Promise<string> {
  const charges = new Map<string, string>();
  const mailed = new Set<string>();
  const confirmed: string[] = [];
  const main = async (app: App<typeof shopState>, { transport }: TestHost) => {
    const service = await startShop(app, {
      async charge(key, user, order) {
        if (user !== 'broke') charges.set(keyOf(key), order);
        await sleep(Math.random() * 300);
        return user !== 'broke';
      },
      mail: (order) => sleep(Math.random() * 300).then(() => void mailed.add(order)),
      reportEveryMs: 10_000,
    });
    return rpcServer({ services: [service], onError() {} }).listen(transport);
  };
  await using world = await openTestApp({ seed, state: shopState, snapshotEveryEntries: 200, onError() {} }, main);
  const app = world.client();
  const shop = rpcClient({ transport: app.transport, servers: world.ids }).service(api);
  await shop.restock(STOCK);
  const end = Date.now() + ms;
  const customer = async (user: string) => {
    for (; Date.now() < end; await sleep(Math.random() * 2000))
      await shop.order({ user }).then(
        (order) => confirmed.push(order),
        () => {},
      );
  };
  await world.withFaults(() => Promise.all(['ann', 'bob', 'cy', 'broke'].map(customer)));

  await world.run(async () => {
    const isDone = async () =>
      (await app.sagas.operator.list()).every(awaitsOperator) &&
      [...charges.values()].every((order) => mailed.has(order));
    for (let seconds = 0; seconds < 180 && !(await isDone()); seconds++) await sleep(1000);
    const charged = [...charges.values()].sort();
    const recorded: string[] = [];
    for await (const { data } of app.streams.stream<{ order: string }>('sales').read()) recorded.push(data.order);
    assert.equal(charged.length, new Set(charged).size, 'an order was charged twice');
    assert.equal(confirmed.length, new Set(confirmed).size, 'a number was given twice');
    assert.ok(
      confirmed.every((order) => charged.includes(order)),
      'a confirmed order was not charged',
    );
    const open = await app.sagas.operator.list();
    const sold = charged.length;
    assert.deepEqual(open, open.filter(awaitsOperator));
    assert.deepEqual({ ...(await shop.summary()) }, { stock: STOCK - sold, sold });
    assert.deepEqual(recorded.sort(), charged);
    assert.deepEqual([...mailed].sort(), charged);
  });
  return world.trace;
}
