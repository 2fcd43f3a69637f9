import { afterAll, describe, expect, it } from 'vitest';
import * as raftModule from '../../../../src/entries/raft.ts';
import { exploreMachines, formatPath } from '../../../../src/entries/testing.ts';
import { raftRemovals } from '../../../stress/models/index.ts';
import {
  adding,
  changing,
  handingOver,
  raft,
  reading,
  serversSymmetry,
  type ExploredRaft,
  type RaftModelOptions,
} from '../../../stress/models/raft.ts';
import { budget, isThorough } from '../../../support/budget.ts';
import { plant, removeMutant, type Mutant } from '../../../support/mutants.ts';

function outcomes(options: RaftModelOptions): readonly string[] {
  return exploreMachines(raft(options)).properties.map(({ outcome }) => outcome);
}

describe('exhaustive exploration of Raft', () => {
  it('elects and replicates safely: three nodes, one election each, one command', () => {
    const result = exploreMachines(raft({ elections: 1 }));
    const { distinct, generated } = result;
    expect(distinct).toBeGreaterThan(10_000);
    expect(result).toMatchObject({ complete: true, violation: null });
    expect(result.properties.map(({ outcome }) => outcome)).toEqual(['holds', 'holds', 'holds']);
    if (!isThorough) return;
    const depthFirst = exploreMachines(raft({ elections: 1 }), { order: 'depth-first' });
    expect(depthFirst).toMatchObject({ distinct, generated, complete: true });
  });

  it('survives a crash of any node at any moment', () => {
    expect(outcomes({ elections: 1, crashes: 1 })).toEqual(['holds', 'holds', 'holds']);
  });

  it.runIf(isThorough)('is safe when two terms overlap', () => {
    const result = exploreMachines(raft({ elections: 2, network: { maxInFlight: 3 } }));
    expect(result).toMatchObject({ complete: true, violation: null });
    expect(result.properties.map(({ outcome }) => outcome)).toEqual(['holds', 'holds', 'holds']);
  });

  it.runIf(isThorough)('is safe while writes are slow', () => {
    const result = exploreMachines(raft({ elections: 1, crashes: 1, storage: 'later', network: { maxInFlight: 2 } }));
    expect(result).toMatchObject({ complete: true, violation: null });
  });
});

const threeInFlight = { maxInFlight: 3, lossy: 1 };
const twoInFlight = { maxInFlight: 2, lossy: true };

describe('exploring Raft with faults, membership changes and reads', () => {
  it.each<[string, RaftModelOptions]>([
    [
      'a lost message, a duplicate and a crash',
      { elections: 1, crashes: 1, network: { ...threeInFlight, duplicating: 1 } },
    ],
    ['removing members in one or two steps', { elections: 2, ask: changing, network: threeInFlight }],
    ['adding a member', { elections: 2, founders: 2, heartbeats: 1, ask: adding, network: threeInFlight }],
    ['a leadership transfer', { elections: 1, requests: 2, crashes: 1, ask: handingOver, network: twoInFlight }],
    [
      'follower reads with a crash in between',
      { elections: 1, requests: 3, crashes: 1, ask: reading, network: threeInFlight },
    ],
  ])('keeps its invariants: %s', (_, options) => {
    const symmetry = options.ask === reading ? { symmetry: serversSymmetry() } : {};
    const result = exploreMachines({ ...raft(options), ...symmetry }, budget({ maxStates: 1500 }, {}));
    expect(result.violation).toBeNull();
    if (!isThorough) return;
    expect(result.complete).toBe(true);
    for (const { name, outcome } of result.properties) expect([name, outcome]).toEqual([name, 'holds']);
  });
});

describe('the Raft machine with a planted bug', () => {
  it('elects two leaders in a term when it forgets its vote', () => {
    const module: ExploredRaft = {
      ...raftModule,
      replay: (state, record) =>
        raftModule.replay(state, record.type === 'hardState' ? { ...record, votedFor: null } : record),
    };
    const { violation } = exploreMachines(raft({ elections: 1, crashes: 1, module }));
    expect(violation!.path!.at(-1)!.state.history.problem).toMatch(/n\d and n\d lead in term 2/);
    expect(formatPath(violation!.path!)).toMatch(/crash and restart/);
  });

  it.runIf(isThorough)('elects two leaders in a term when it answers before its vote is durable', () => {
    const create: ExploredRaft['create'] = (options, state) => {
      const machine = raftModule.create(options, state);
      const take = machine.take.bind(machine);
      machine.take = () => {
        const effects = take();
        if (effects.messages.length === 0) return effects;
        return { ...effects, messages: effects.messages.map((outgoing) => ({ ...outgoing, after: 0 })) };
      };
      return machine;
    };
    const module: ExploredRaft = { ...raftModule, create };
    const { violation } = exploreMachines(raft({ elections: 1, crashes: 1, storage: 'later', module }));
    expect(violation!.path!.at(-1)!.state.history.problem).toMatch(/n\d and n\d lead in term 2/);
  });

  it.runIf(isThorough)('serves a stale read when it accepts a response meant for an earlier incarnation', () => {
    const create: ExploredRaft['create'] = (options, state) => raftModule.create({ ...options, incarnation: 0 }, state);
    const module: ExploredRaft = { ...raftModule, create };
    const network = { maxInFlight: 4, lossy: 1 };
    const model = raft({ elections: 1, requests: 3, crashes: 1, ask: reading, network, module });
    const { violation } = exploreMachines({ ...model, symmetry: serversSymmetry() });
    expect(violation!.path!.at(-1)!.state.history.problem).toMatch(/reads at \d/);
  });

  const separately: Mutant = {
    name: 'explored - appends a configuration while another is open',
    suite: 'test/tools/testing/explorer/raft.long.test.ts',
    file: 'raft/leader-log/membership.ts',
    find: 'configurationIndex(state) > commitIndex || ',
    replace: '',
  };
  const tooEarly: Mutant = {
    name: 'explored - changes members before an entry of its own term is committed',
    suite: 'test/tools/testing/explorer/raft.long.test.ts',
    file: 'raft/leader-log/membership.ts',
    find: ' || commitIndex < termStartIndex',
    replace: '',
  };
  afterAll(() => [separately, tooEarly].forEach(removeMutant));

  it.runIf(isThorough)('has two uncommitted configurations when the steps of a membership change overlap', async () => {
    const module = (await import(`${plant(separately)}entries/raft.ts`)) as ExploredRaft;
    const { violation } = exploreMachines(raft({ elections: 2, ask: changing, network: threeInFlight, module }));
    expect(violation!.name).toBe('a leader has one configuration of its term that is not committed');
  });

  it.runIf(isThorough)(
    'loses committed entries when membership changes too early (Ongaro, raft-dev, 2015)',
    { timeout: 240_000 },
    async () => {
      const module = (await import(`${plant(tooEarly)}entries/raft.ts`)) as ExploredRaft;
      const { violation } = exploreMachines(raftRemovals(3, module));
      expect(violation!.path!.at(-1)!.state.history.problem).toMatch(
        /^n1 applied configuration of term 2 at 3, not noop/,
      );
    },
  );
});
