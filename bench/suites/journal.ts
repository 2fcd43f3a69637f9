import type { Journal } from 'quorate/core';
import { openFileJournal, type FileJournal } from 'quorate/storage/file';
import { Scratch } from '../cluster/scratch.ts';
import type { Case, Suite } from '../harness.ts';

/* Measures a file journal with 128-byte records: closed-loop appends, and startup with 500,000 records. */

const DATA = new Uint8Array(128).fill(118);
const CALLERS = [1, 64, 256];
const STORED_RECORDS = 500_000;

const open = (directory: string): Promise<FileJournal> => openFileJournal({ directory, cluster: 'bench', node: 'a' });
const perSecond = (count: number, start: number): number => (1000 * count) / (performance.now() - start);

/** Appends while `shouldContinue` returns true, and returns the number of records appended. */
async function append(
  journal: Journal,
  callers: number,
  shouldContinue: (appended: number) => boolean,
): Promise<number> {
  let index = 0;
  const call = async (): Promise<void> => {
    while (shouldContinue(index)) await journal.append([{ group: 'log', index: ++index, data: DATA }]);
  };
  await Promise.all(Array.from({ length: callers }, call));
  return index;
}

async function measureAppends(seconds: number, callers: number): Promise<number> {
  const scratch = new Scratch('journal');
  const journal = await open(scratch.directory);
  const start = performance.now();
  const rate = perSecond(await append(journal, callers, () => performance.now() - start < 1000 * seconds), start);
  await journal.close();
  await scratch.end();
  return rate;
}

async function measureOpening(directory: string): Promise<number> {
  const start = performance.now();
  const journal = await open(directory);
  const rate = perSecond(STORED_RECORDS, start);
  await journal.close();
  return rate;
}

async function measureReplay(directory: string): Promise<number> {
  const journal = await open(directory);
  const start = performance.now();
  let records = 0;
  for await (const { type } of journal.replay()) if (type === 'record') records++;
  const rate = perSecond(records, start);
  await journal.close();
  return rate;
}

const suite: Suite = async () => {
  const stored = new Scratch('journal');
  const journal = await open(stored.directory);
  await append(journal, 1000, (appended) => appended < STORED_RECORDS);
  await journal.close();
  return [
    ...CALLERS.map((callers): Case => {
      return { name: `appends, ${callers} at a time`, unit: 'ops/s', measure: (s) => measureAppends(s, callers) };
    }),
    { name: 'records checked by opening', unit: 'ops/s', measure: () => measureOpening(stored.directory) },
    {
      name: 'records replayed',
      unit: 'ops/s',
      measure: () => measureReplay(stored.directory),
      close: () => stored.end(),
    },
  ];
};

export default suite;
