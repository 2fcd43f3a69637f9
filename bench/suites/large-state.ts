import { Child } from '../child.ts';
import { Scratch } from '../cluster/scratch.ts';
import type { MeasuredCase, Suite } from '../harness.ts';
import type { LargeStateAnswer, LargeStateQuestion } from '../large-state/subject.ts';

/*
 * Measures writing a large snapshot under load, and starting from it. `KEYS` and `VALUE_BYTES` set the size of the
 * state; with `VALUE_BYTES=2000` it is 2 GB, and a round takes a minute.
 */
const keys = sizeFromEnv('KEYS', 1_000_000);
const valueBytes = sizeFromEnv('VALUE_BYTES', 128);

function sizeFromEnv(name: string, fallback: number): number {
  const size = Number(process.env[name] ?? fallback);
  if (Number.isSafeInteger(size) && size > 0) return size;
  throw new Error(`${name} must be a whole number of at least 1`);
}

type Kind = LargeStateQuestion['of'];

const suite: Suite = () => [...casesOf('map'), ...casesOf('store')];

/** The cases for a replicated `map`, or for the store from `quorate/coordination`. */
function casesOf(of: Kind): MeasuredCase[] {
  let scratch: Scratch | undefined;
  const ask = async (operation: LargeStateQuestion['do']): Promise<LargeStateAnswer> => {
    if (operation === 'write') await scratch?.end();
    if (operation === 'write') scratch = new Scratch('large-state');
    const child = new Child<LargeStateQuestion, LargeStateAnswer>(
      new URL('../large-state/subject.ts', import.meta.url),
    );
    try {
      return await child.ask({ do: operation, of, directory: scratch!.directory, keys, valueBytes });
    } finally {
      child.close();
    }
  };
  const casesOfWork = (operation: LargeStateQuestion['do']): MeasuredCase[] => {
    let last: LargeStateAnswer | undefined;
    const name = of === 'map' ? operation : `${operation} a store`;
    return [
      { name, unit: 'ms', measure: async () => (last = await ask(operation)).ms },
      { name: `${name}, processor time`, unit: 'ms', measure: () => last!.processorMs },
      { name: `${name}, main thread`, unit: 'ms', measure: () => last!.threadMs },
      { name: `${name}, longest step`, unit: 'ms', measure: () => last!.longestStepMs },
      { name: `${name}, memory`, unit: 'bytes', measure: () => last!.rssBytes },
    ];
  };
  const [first, ...others] = [...casesOfWork('write'), ...casesOfWork('start')];
  return [{ ...first!, close: async () => scratch?.end() }, ...others];
}

export default suite;
