import type { MeasuredCase } from '../harness.ts';
import { Child } from '../child.ts';
import { Scratch } from '../cluster/scratch.ts';
import type { MemoryAnswer, MemoryQuestion, MemorySample } from './memory-subject.ts';

const SAMPLES = 10;
const VALUE_BYTES = 128;

/** Runs once regardless of the number of rounds, because it takes minutes. */
async function measureMemory(entries: number): Promise<MemoryAnswer> {
  const scratch = new Scratch('growth');
  const child = new Child<MemoryQuestion, MemoryAnswer>(new URL('./memory-subject.ts', import.meta.url));
  try {
    const every = Math.ceil(entries / SAMPLES);
    return await child.ask({ directory: scratch.directory, entries, every, valueBytes: VALUE_BYTES });
  } finally {
    child.close();
    await scratch.end();
  }
}

/** Cases for the memory and disk usage of three nodes after each tenth of the entries. */
export function memoryCases(entries: number): MeasuredCase[] {
  let result: Promise<MemoryAnswer> | null = null;
  const getResult = (): Promise<MemoryAnswer> => (result ??= measureMemory(entries));
  const bytes = (label: string, of: (sample: MemorySample) => number): MeasuredCase[] =>
    Array.from({ length: SAMPLES }, (_, i) => {
      const name = `${label} after ${Math.min(Math.ceil(entries / SAMPLES) * (i + 1), entries).toLocaleString('en')} entries`;
      return { name, unit: 'bytes', measure: async () => of((await getResult()).samples[i]!) };
    });
  return [
    { name: 'entries in one process', unit: 'ops/s', measure: async () => (await getResult()).entriesPerSecond },
    ...bytes('heap', ({ heapBytes }) => heapBytes),
    ...bytes('RSS', ({ rssBytes }) => rssBytes),
    ...bytes('journals', ({ diskBytes }) => diskBytes),
  ];
}
