import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shopState, startShop } from '../../../examples/shop/shop.ts';
import { sleep } from '../../../src/core/waiting/index.ts';
import { systemClock } from '../../../src/entries/core.ts';
import { createApp } from '../../../src/services/app/create-app.ts';
import { openAppReplica } from '../../../src/services/app/embedded/member.ts';
import { connectAppMembers } from '../../../src/services/app/node/member.ts';
import { DirectoryFiles } from '../../../src/services/stream/node/files.ts';
import { contentsOfBooks, DELIVERY, type Books, type Sale } from './books.ts';
import { QUIET, TTL_MS, TUNING, withoutAddresses } from './settings.ts';
import type { WorkloadContext, Workload } from './workloads.ts';

/** A file that all processes append rows to. It simulates an external service that faults do not affect. */
function sharedRows<Row>(path: string) {
  appendFileSync(path, '');
  return {
    add: (row: Row): void => appendFileSync(path, `${JSON.stringify(row)}\n`),
    read: (): Row[] =>
      readFileSync(path, 'utf8')
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line) as Row),
  };
}

/** Like `openApp`, which cannot be used because its members would store their addresses and bypass the relays. */
function openEngine(context: WorkloadContext) {
  const { parts, members, cluster, directory } = context;
  const options = { ...QUIET, state: shopState };
  if (parts === null) return connectAppMembers({ ...options, members, cluster });
  const files = new DirectoryFiles(directory!);
  // The shop's snapshots grow until sending one takes seconds. The leader must keep the entries written meanwhile.
  const tuning = { ...TUNING, maxTrailingEntries: 100_000 };
  return openAppReplica({ ...options, ...tuning, ...parts, files, members: withoutAddresses(context) });
}

/** Runs the shop example. Each order uses a new user name as its key. */
export async function openShop(context: WorkloadContext): Promise<Workload> {
  const { folder, diary, random, unique } = context;
  const charges = sharedRows<Books['charges'][number]>(join(folder, 'charges'));
  const mails = sharedRows<string>(join(folder, 'mails'));
  const app = createApp(await openEngine(context), { ...QUIET, coordinator: { leaseMs: TTL_MS } });
  const shop = await startShop(app, {
    async charge(key, user, order) {
      if (user.startsWith('broke')) return false;
      charges.add({ key, order });
      await sleep(systemClock, random() * 50);
      return true;
    },
    mail: async (order) => mails.add(order),
    reportEveryMs: 2000,
  });
  const handlers = shop.handlers as { order(input: { user: string }): Promise<string> };
  const restock = () => diary.record({ op: 'count', key: 'deliveries' }, () => app.state.restock(DELIVERY));
  const order = async (): Promise<void> => {
    const user = `${random() < 0.1 ? 'broke' : 'user'}-${unique()}`;
    await diary.record({ op: 'add', key: user }, () => handlers.order({ user }));
    await sleep(systemClock, random() * 300);
  };
  const { member } = app;
  return {
    steps: [order, order, () => restock().then(() => sleep(systemClock, random() * 2000))],
    add: (user) => restock().then(() => handlers.order({ user })),
    async contents() {
      const sales: Sale[] = [];
      for await (const { data } of app.streams.stream<Sale>('sales').read()) sales.push(data);
      const summary = await (member?.local ?? app.state).summary();
      return contentsOfBooks({ ...summary, sales, charges: charges.read(), mails: mails.read() });
    },
    ...(member && { status: () => member.status() }),
  };
}
