import { describe, expect, it, vi } from 'vitest';
import type { Row } from '../../../src/entries/sql.ts';
import { postgresProbe } from '../../../src/services/replicas/probes/postgres.ts';

const PRIMARY = {
  ...{ standby: 'false', cluster: '7001', time: 0, timeline: 1, page: 8192, segment: 2 ** 24 },
  ...{ inserted: '0/100', flushed: '0/100', replayed: null, received: null },
};

/** Creates a probe, and collects the statements that it sends besides its poll. */
function createProbe(historyFile?: string) {
  const [probe, others] = [postgresProbe(new Map()), [] as string[]];
  const ask = (row: Row) =>
    probe((text) => {
      if (text.includes('pg_is_in_recovery')) return Promise.resolve([{ ...PRIMARY, ...row }]);
      others.push(text);
      const isDenied = text.includes('pg_read_file') && historyFile === undefined;
      return isDenied ? Promise.reject(new Error('permission denied')) : Promise.resolve([{ text: historyFile }]);
    });
  return { ask, others };
}

describe('the PostgreSQL probe', () => {
  it.each([
    ['0/4000028', 0x4000000],
    ['0/4002018', 0x4002000],
    ['0/4002028', 0x4002028],
    ['16/B374D848', 0x16b374d848],
  ])('excludes the header of an empty page from the insert position %s', async (inserted, index) => {
    expect((await createProbe().ask({ inserted })).position).toMatchObject([{ index }]);
  });

  it('forces one WAL flush if WAL stays unflushed, and none while the server is flushing', async () => {
    const { ask, others } = createProbe();
    await ask({ time: 0, inserted: '0/200', flushed: '0/100' });
    await ask({ time: 100, inserted: '0/300', flushed: '0/200' });
    expect(others).toEqual([]);
    for (const time of [200, 300]) await ask({ time, inserted: '0/300', flushed: '0/200' });
    expect(others).toEqual(['SELECT txid_current()']);
  });

  it('reads the ends of timelines from the history file, once', async () => {
    const { ask, others } = createProbe(
      '1\t0/40\tno recovery target specified\n\n9\t0/80\tno recovery target specified\n',
    );
    await ask({ timeline: 10 });
    const { history } = await ask({ timeline: 10 });
    expect(history.map(({ writer, index }) => `${writer}:${index}`)).toEqual(['10:256', '1:64', '9:128']);
    expect(others).toEqual([expect.stringContaining('0000000A.history')]);
  });

  it.each([
    ['ends the timeline last seen on the standby at the promotion LSN', [2], ['3:256', '2:240']],
    ['remembers the newest timeline when a disconnected standby reports an older one', [2, 1], ['3:256', '2:240']],
    [
      'ends the previous timeline if the standby showed the new one during its promotion',
      [2, 3, 3],
      ['3:256', '2:240'],
    ],
    ['reports no end for a timeline that was skipped during the promotion', [1, 3], ['3:256']],
    ['reports no end for a timeline if the promoted server may have skipped one', [1], ['3:256']],
    ['reports no end for the previous timeline if the server has been on a later one', [2, 4], ['3:256']],
    ['reports no end for the previous timeline if it did not observe the promotion', [], ['3:256']],
  ])('%s', async (_, shown, ends) => {
    const { ask } = createProbe();
    const promoted = { replayed: '0/F0', received: '0/F0' };
    for (const timeline of shown) await ask({ ...promoted, standby: 'true', timeline });
    const { history } = await ask({ ...promoted, timeline: 3 });
    expect(history.map(({ writer, index }) => `${writer}:${index}`)).toEqual(ends);
  });

  const standby = (timeline: number, received: string): Row => ({ standby: 'true', timeline, received });

  it.each([
    [
      'forgets the timeline of a primary that is rebuilt on an earlier one',
      [{ timeline: 2 }, standby(1, '0/F0')],
      ['3'],
    ],
    [
      'forgets the timeline of a standby that goes on to receive WAL on an earlier one',
      [standby(2, '0/D0'), standby(1, '0/E0'), standby(1, '0/F0')],
      ['3'],
    ],
    [
      'keeps the timeline of a standby that received more WAL just before it disconnected',
      [standby(2, '0/E0'), standby(1, '0/F0'), standby(1, '0/F0')],
      ['3', '2'],
    ],
    [
      'keeps the timeline of a standby that crashed and has received nothing since',
      [standby(2, '0/F0'), standby(1, '0/F0'), standby(1, ''), standby(1, '0/80')],
      ['3', '2'],
    ],
  ])('%s', async (_, polls, writers) => {
    const { ask } = createProbe();
    for (const row of polls) await ask(row);
    const { history } = await ask({ timeline: 3, replayed: '0/F0', received: '0/F0' });
    expect(history.map(({ writer }) => writer)).toEqual(writers);
  });

  it('prefers the history file to what it infers from a promotion', async () => {
    const { ask } = createProbe('1\t0/40\t\n2\t0/F0\t\n');
    const promoted = { replayed: '0/F0', received: '0/F0' };
    await ask({ ...promoted, standby: 'true', timeline: 2 });
    const { history } = await ask({ ...promoted, timeline: 3 });
    expect(history.map(({ writer, index }) => `${writer}:${index}`)).toEqual(['3:256', '1:64', '2:240']);
  });

  it('reports the current timeline of a server that was restored to an earlier one', async () => {
    const { ask } = createProbe();
    await ask({ timeline: 3 });
    expect((await ask({ timeline: 2 })).timeline).toBe(2);
  });

  it('does not mistake the end of crash recovery for the promotion LSN', async () => {
    expect((await createProbe().ask({ timeline: 2, replayed: '0/F0' })).history).toHaveLength(1);
  });
});

it('no earlier timeline ends after the promotion LSN', async () => {
  const { ask } = createProbe();
  await ask({ timeline: 2, replayed: '0/F0', received: '0/F0' });
  const { history } = await ask({ timeline: 3, replayed: '0/80', received: '0/80' });
  expect(history.map(({ index }) => index)).toEqual([256, 128, 128]);
});

it('the history file is read again after a lost connection', async () => {
  const probe = postgresProbe(new Map());
  const cause = Object.assign(new Error('reset'), { code: 'ECONNRESET' });
  const readFile = vi.fn(async () => [{ text: '1\t0/40\t' }]).mockRejectedValueOnce(new Error('lost', { cause }));
  const ask = () => probe(async (text) => (text.includes('pg_read_file') ? readFile() : [{ ...PRIMARY, timeline: 2 }]));
  await expect(ask()).rejects.toThrow('lost');
  expect((await ask()).history).toMatchObject([{ index: 256 }, { index: 64 }]);
});
