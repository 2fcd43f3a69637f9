import { builds, compare } from '../compare/contender.ts';
import type { Suite } from '../harness.ts';
import type { Setup } from '../raft-groups/subject.ts';

/*
 * Raft groups in three processes, each with one transport and one journal. 600 callers, spread evenly over the groups,
 * propose values of 128 bytes on the leaders. The CPU time per entry is that of all three processes.
 */

export { SHORT_ROUNDS as defaults } from '../compare/contender.ts';

const program = new URL('../raft-groups/subject.ts', import.meta.url);

const casesOf = (setup: Setup) =>
  compare(setup, [{ load: 'entries', perSecond: 40_000, priming: 5 }], builds(program, setup));

const suite: Suite = () => [...casesOf('100 groups'), ...casesOf('one group')];

export default suite;
