import type { Case, Suite } from '../harness.ts';
import { measureLoopback, type LoopbackGroup } from '../membership/loopback.ts';
import { memberlist } from '../peers/memberlist/run.ts';

/*
 * Compares a group on real sockets in one process with memberlist. Both use memberlist's LAN defaults. A round takes
 * two minutes per implementation.
 */

const SIZE = 30;

/** Cases that share one group per round. */
function casesOf(measure: (size: number) => Promise<LoopbackGroup>, peer?: string): Case[] {
  let group: LoopbackGroup | undefined;
  const all = [
    ['what a member sends a second', 'bytes', 'bytes'],
    ['killed until the first says failed', 'ms', 'firstMs'],
    ['killed until all say failed', 'ms', 'lastMs'],
  ] as const;
  return all.map(([name, unit, figure], i) => ({
    name: `${SIZE} members: ${name}`,
    unit,
    ...(peer === undefined ? {} : { peer }),
    async measure() {
      if (i === 0) group = await measure(SIZE);
      return group![figure];
    },
  }));
}

const suite: Suite = async () => {
  const peer = await memberlist();
  return [...casesOf(measureLoopback), ...(peer === null ? [] : casesOf(peer.measure, peer.name))];
};

export default suite;
