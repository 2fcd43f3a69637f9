import { exploreMachines } from '../../../../src/entries/testing.ts';
import type { NamedModel } from '../index.ts';
import { zab, zabSymmetry, type ZabModelOptions } from './broadcast.ts';
import { broadcastBugs, electionBugs } from './bugs.ts';
import { differentHistories, zabElection } from './election.ts';

type BroadcastBug = keyof typeof broadcastBugs;

const inFlight = { sizeOf: 'messages in flight', maxSize: 10 };

/** The Zab models by name. Each lists the planted bugs that it finds at its default size. */
export const zabModels: Readonly<Record<string, NamedModel>> = {
  zab: zabEntry(2, { servers: 2, epochs: 2, updates: 3, crashes: 2, storage: 'later' }, ['orderNotChecked']),
  'zab-recovery': zabEntry(2, { servers: 3, epochs: 2, updates: 0, crashes: 1, storage: 'later' }, [
    'promiseNotStored',
    'earlyAck',
  ]),
  'zab-rivals': zabEntry(3, { servers: 3, epochs: 2, updates: 1 }, ['promisedTwice', 'aheadCounted']),
  'zab-election': {
    ...inFlight,
    defaultSize: 2,
    bugs: Object.keys(electionBugs),
    run: (maxInFlight, options, name) => {
      const trouble = { rounds: 2, network: { maxInFlight, lossy: true } };
      const bug = electionBugs[name as keyof typeof electionBugs];
      return exploreMachines(zabElection({ ...differentHistories, trouble, bug }), options);
    },
  },
};

function zabEntry(
  defaultSize: number,
  world: Omit<ZabModelOptions, 'network'>,
  bugs: readonly BroadcastBug[],
): NamedModel {
  const model = (maxInFlight: number, bug: string | undefined): ReturnType<typeof zab> =>
    zab({ ...world, network: { maxInFlight, lossy: true }, bug: broadcastBugs[bug as BroadcastBug] });
  return {
    ...inFlight,
    defaultSize,
    bugs,
    run: (size, options, bug) => exploreMachines(model(size, bug), options),
    runSymmetric: (size, options, bug) =>
      exploreMachines({ ...model(size, bug), symmetry: zabSymmetry(world.servers) }, options),
  };
}
