import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { StreamRecord } from '../../../src/entries/stream.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { installedEngines, FAULTS, startReplicas } from '../../e2e/process/replicas.ts';
import { GROUPS, LAYOUT, openReplica } from './kill-setup.ts';

const program = bundledForTests(['test/services/stream/kill-process.ts']);

/** Lists violated guarantees, given the replicas' history lines and the stream's records. */
function anomaliesOf(
  lines: readonly string[],
  records: readonly Pick<StreamRecord, 'id' | 'partition' | 'offset'>[],
): string[] {
  const byId = new Map(records.map((record) => [record.id, record]));
  const [seen, found] = [new Set<string>(), byId.size < records.length ? ['a record is there twice'] : []];
  for (const line of lines) {
    const [what, id = '', detail = ''] = line.split(' ');
    const [key, n] = id.split('/');
    const record = byId.get(id);
    seen.add(line);
    if (record === undefined) found.push(`lost: ${id}`);
    else if (what === 'appended') {
      const [partition, next] = detail.split(':')[1]!.split('.').map(Number);
      if (partition !== record.partition || record.offset >= next!) found.push(`moved: ${id}`);
    } else if (what === 'started' && Number(n) >= 3 && !seen.has(`finished ${key}/${Number(n) - 3} ${detail}`))
      found.push(`out of order: ${id}`);
  }
  const skipped = records.filter(({ id }) => GROUPS.some((group) => !seen.has(`finished ${id} ${group}`)));
  return [...found, ...skipped.map(({ id }) => `skipped: ${id}`)];
}

it('the history checker detects each kind of anomaly', () => {
  const record = { id: 'k/3', partition: 0, offset: 5 };
  const lines = ['appended k/0 s:0.1', 'appended k/3 s:0.5', 'started k/3 one', 'finished k/3 one'];
  expect(anomaliesOf(lines, [record, record]).map((text) => text.split(':')[0])).toEqual([
    ...['a record is there twice', 'lost', 'moved', 'out of order', 'skipped', 'skipped'],
  ]);
});

describe.each(installedEngines('embedded', 'postgres', 'mariadb', 'redis', 'nats'))(
  `after ${FAULTS} kills and freezes on %s`,
  (name) => {
    it(
      'stores each acknowledged record once, and delivers each key in order to every group',
      { timeout: FAULTS * 25_000 },
      async () => {
        const { setup, replicas, makeFaults } = await startReplicas(program('kill-process'), name);
        await using streams = await openReplica(setup, null);
        const stream = streams.stream('orders', LAYOUT);
        const caughtUp = () =>
          Promise.all(GROUPS.map((group) => stream.group(group).untilCaughtUp({ timeoutMs: 120_000 })));
        const linesNow = () => readFileSync(setup.history, 'utf8').split('\n').slice(0, -1);

        await makeFaults(async () => {
          // Also reaches the frozen replica's partitions.
          await stream.append(Array.from({ length: 12 }, () => ({ data: null })));
          await caughtUp();
        });

        const lines = linesNow();
        const records = await Array.fromAsync(stream.read());
        await caughtUp();
        const ids = new Set(records.map(({ id }) => id));
        const later = linesNow()
          .slice(lines.length)
          .filter((line) => ids.has(line.split(' ')[1]!));
        expect(anomaliesOf([...lines, ...later], records)).toEqual([]);
        expect(replicas.exitCodes).toEqual([null, null, null]);
      },
    );
  },
);
