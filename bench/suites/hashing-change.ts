import { builds, compare } from '../compare/contender.ts';
import type { Suite } from '../harness.ts';
import type { Setup } from '../hashing/change-subject.ts';

/* The time to replace one node of a ring and look up a key. That lookup rebuilds the ring's 1.6 million points. */

export { SHORT_ROUNDS as defaults } from '../compare/contender.ts';

const program = new URL('../hashing/change-subject.ts', import.meta.url);

const CHANGE = { load: 'first lookup after a change', perSecond: 16, unit: 'ms' } as const;

const suite: Suite = () => compare('ring of 10,000', [CHANGE], builds<Setup>(program, 'ring'));

export default suite;
