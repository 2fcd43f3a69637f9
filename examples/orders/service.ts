/**
 * One shop process. It executes commands, consumes some partitions for both groups and the projection, and serves
 * reads.
 */
import { join } from 'node:path';
import { implement } from 'quorate/rpc';
import { Aggregate, FinalError, Projection, type Projector } from 'quorate/stream';
import { serveProcess } from '../helpers/service-process.ts';
import { shop, type Books, type Settings } from './contracts.ts';
import { openEngine } from './engine.ts';
import { decide, evolve, initial, schema } from './order.ts';
import { bill, openTables, ship, TOTALS } from './tables.ts';

/** A killed process's partitions are reassigned after this time. It is short to keep the example fast. */
const ttlMs = 2000;

serveProcess(async ({ name, directory, settings }) => {
  const { engine, members, stream, versions } = settings as Settings;
  const database = await openTables(join(directory, 'shop.db'), versions);
  const streams = await openEngine(engine, { id: name, members, directory: join(directory, name) });
  const events = streams.stream(stream, { versioned: true, partitions: 6, schema });

  const orders = new Aggregate(events, { initial, decide, evolve });
  const groups = [
    events.consume('billing', bill, { database, ttlMs }),
    events.consume('shipping', (record) => database.transaction((query) => ship(record, { query })), { ttlMs }),
  ];
  const totals = new Projection(events, 'totals');
  const projectors = new Map<number, Projector>();
  for (const version of versions)
    projectors.set(version, await totals.run(version, TOTALS[version]!.handler, { database, ttlMs }));

  const select = (text: string, ...values: unknown[]) => database.transaction((query) => query(text, values));
  return implement(shop, {
    async execute({ order, id, command }, { signal }) {
      try {
        return (await orders.execute(order, command, { id, signal })).position;
      } catch (error) {
        if (error instanceof FinalError) return null;
        throw error;
      }
    },
    async isPaid({ order, position }, { signal }) {
      const version = await totals.waitFor(position, { signal });
      return (await select(`SELECT id FROM paid_${version} WHERE id = ?`, order)).length > 0;
    },
    untilReady: (version, { signal }) => totals.untilReady(version, { signal }),
    retire: async (version) => projectors.get(version)?.close(),
    async drop(version, { signal }) {
      await totals.drop(version, { signal });
      for (const table of ['paid', 'totals']) await select(`DROP TABLE IF EXISTS ${table}_${version}`);
    },
    async books(_, { signal }) {
      await Promise.all(groups.map(({ group }) => group.untilCaughtUp({ signal })));
      const version = await totals.waitFor((await events.status({ signal })).end, { signal });
      const [sums] = await select(
        'SELECT total(cents) AS billed, (SELECT count(*) FROM parcels) AS parcels FROM invoices',
      );
      return { ...sums, version, totals: await select(`SELECT * FROM totals_${version}`) } as unknown as Books;
    },
    stop: async () => void (await Promise.all([...groups, ...projectors.values()].map((one) => one.close()))),
    deleteStream: (_, { signal }) => events.delete({ signal }),
  });
});
