// The process that appends and reads for one contender.
import { answer } from '../child.js';
import { CONTENDERS, type Contender } from './contenders.js';

export interface Trial {
  readonly name: keyof typeof CONTENDERS;
  readonly url: string;
  readonly seconds: number;
}

/** Records a second. */
export type Figures = Readonly<Record<'appends' | 'reads', number>>;

const CALLERS = 64;

let contender: Contender | undefined;
let logs = 0;

answer(async ({ name, url, seconds }: Trial): Promise<Figures> => {
  contender ??= await CONTENDERS[name](url);
  const log = await contender(`log_${process.pid}_${logs++}`);
  const start = performance.now();
  let count = 0;
  const caller = async (): Promise<void> => {
    for (; performance.now() < start + seconds * 1000; count++) await log.append();
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  const appended = performance.now();
  await log.read(count);
  return { appends: (count * 1000) / (appended - start), reads: (count * 1000) / (performance.now() - appended) };
});
