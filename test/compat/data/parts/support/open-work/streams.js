// A record id that two keys share, a projection version that fell behind while it was stopped, a dead letter, and a
// consumer that has handled many records beyond one that hangs.
import { Projection } from 'quorate/stream';
import { holds, never, pause, same, until } from '../tools.js';

const DEFINITION = { partitions: 1, maxBytes: 1e9 };
const CONSUMER = { ttlMs: 4000, onError() {} };

function open(streams) {
  const orders = streams.stream('orders', { ...DEFINITION, versioned: true });
  const create = (key) => orders.append({ key, id: 'request-1', data: key }, { expected: 0 });
  return { orders, create, totals: new Projection(orders, 'totals'), clicks: streams.stream('clicks', DEFINITION) };
}

async function idsOf(stream) {
  const ids = [];
  for await (const { id } of stream.read()) ids.push(id);
  return ids;
}

export const stored = [/request-1:[\da-f]{32}/, 'wasStopped', 'passed'];

export async function make({ streams }, { recordsAhead = 10 }) {
  const { orders, create, totals, clicks } = open(streams);
  for (const [key, version] of [
    ['ann', 2],
    ['bob', 1],
  ]) {
    await create(key);
    const projector = await totals.run(version, () => {}, CONSUMER);
    await orders.group(`totals-v${version}`).untilCaughtUp();
    await totals.untilReady(version);
    await projector.close();
  }
  await totals.run(2, never, CONSUMER);

  const mail = orders.consume('mail', () => Promise.reject(new Error('no address')), { ...CONSUMER, maxAttempts: 1 });
  await mail.group.untilCaughtUp();
  await mail.close();

  const records = Array.from({ length: 1 + recordsAhead }, (_, data) => ({
    id: `${data}`,
    key: data === 0 ? 'slow' : 'fast',
    data,
  }));
  while (records.length > 0) await clicks.append(records.splice(0, 500));
  let handled = 0;
  clicks.consume('count', ({ key }) => (key === 'slow' ? never() : void handled++), { ...CONSUMER, concurrency: 4 });
  await until('the other key is handled', () => handled === recordsAhead);
  await pause(4000); // this progress is stored once a second, and no status shows it
  return { ids: await idsOf(orders) };
}

export async function check({ streams }, { ids }) {
  const { orders, totals, clicks } = open(streams);
  same(await idsOf(orders), ids, 'the record ids');
  same(await totals.current(), 1, 'the version that readers get while version 2 catches up');
  holds((await orders.group('mail').deadLetters()).map(({ data }) => data).sort(), ['ann', 'bob'], 'the dead letters');
  const handled = [];
  await clicks
    .consume('count', ({ data }) => void handled.push(data), { ...CONSUMER, concurrency: 4 })
    .group.untilCaughtUp();
  same(handled, [0], 'the records that the consumer had left');
}
