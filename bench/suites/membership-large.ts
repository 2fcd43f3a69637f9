import { Child } from '../child.ts';
import type { Case, Suite } from '../harness.ts';
import type { LargeCrash } from '../membership/large.ts';

/*
 * One member of a large group crashes, on virtual time. Member lists take 60 bytes per pair of members, so 10,000
 * members need 8 GB, and some minutes. Each group is simulated once, whatever the number of rounds.
 */

const program = new URL('../membership/large.ts', import.meta.url);

const figures = {
  firstMs: ['until the first says that a crashed member has failed', 'ms'],
  allMs: ['until all say so', 'ms'],
  falseAlarms: ['false alarms', 'ratio'],
  messages: ['messages a member and second', 'ratio'],
  speed: ['virtual time for processor time', 'ratio'],
  bytes: ['memory of the simulation', 'bytes'],
} as const satisfies Record<keyof LargeCrash, readonly [string, Case['unit']]>;

const suite: Suite = () =>
  [1000, 10_000].flatMap((size) => {
    const child = new Child<number, LargeCrash>(program, ['--max-old-space-size=9000']);
    let crash: Promise<LargeCrash> | undefined;
    return (Object.keys(figures) as (keyof LargeCrash)[]).map((name): Case => {
      const [what, unit] = figures[name];
      const measure = async (): Promise<number> =>
        (await (crash ??= child.ask(size).finally(() => child.close())))[name];
      return { name: `${size} members: ${what}`, unit, measure };
    });
  });

export default suite;
