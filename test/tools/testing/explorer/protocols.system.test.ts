import { describe, it } from 'vitest';
import { exploreMachines, sometimes } from '../../../../src/entries/testing.ts';
import { multiPaxos } from '../../../stress/models/multi-paxos.ts';
import { primaryBackup } from '../../../stress/models/primary-backup.ts';
import { raft, serversSymmetry } from '../../../stress/models/raft.ts';
import { zab, zabSymmetry } from '../../../stress/models/zab/broadcast.ts';
import { differentHistories, zabElection } from '../../../stress/models/zab/election.ts';
import { expectAllToHold } from './outcomes.ts';

const network = { maxInFlight: 2, lossy: true };
const isRecovering = ({ peers }: { peers: { window?: { isRecovering: boolean } }[] }): boolean =>
  peers.some(({ window }) => window?.isRecovering);

describe('exhaustive exploration of small models', () => {
  it('Raft keeps its invariants with three servers, an election and a command', () => {
    expectAllToHold(exploreMachines({ ...raft({ elections: 1, network }), symmetry: serversSymmetry() }));
  });

  it('Raft keeps its invariants while it buffers early appends and retransmits lost ones', () => {
    const model = raft({ nodes: 2, elections: 1, requests: 2, heartbeats: 2, network: { maxInFlight: 3, lossy: 1 } });
    type World = Parameters<NonNullable<typeof model.within>>[0];
    const states = ({ nodes }: World) => Object.values(nodes).map(({ state }) => state);
    const goals = [
      sometimes<World>('an append is buffered', (all) => states(all).some(({ earlyMessages }) => earlyMessages)),
      sometimes<World>('an append is retransmitted', (all) => states(all).some(isRecovering)),
    ];
    expectAllToHold(exploreMachines({ ...model, properties: [...model.properties!, ...goals] }));
  });

  it('Multi-Paxos keeps its invariants while it retransmits lost entries', () => {
    const model = multiPaxos({ ballots: 1, heartbeats: 3, network: { maxInFlight: 2, lossy: true } });
    type World = Parameters<NonNullable<typeof model.within>>[0];
    const goal = sometimes<World>('an entry is retransmitted', ({ nodes }) => isRecovering(nodes.n1!.state));
    const safety = model.properties!.slice(0, 2);
    expectAllToHold(exploreMachines({ ...model, properties: [...safety, goal] }));
  });

  it('Zab keeps its invariants when the second of three updates is refused', () => {
    const model = zab({ servers: 2, epochs: 1, updates: 3, window: 1, network });
    expectAllToHold(exploreMachines({ ...model, symmetry: zabSymmetry(2) }));
  });

  it('Zab elects the running server with the most recent history', () => {
    expectAllToHold(exploreMachines(zabElection({ ...differentHistories, down: ['n1'] })));
  });

  it('primary-backup keeps its invariants through an update and a failover', () => {
    const goals = ['another member takes over after an update is committed'] as const;
    expectAllToHold(exploreMachines(primaryBackup({ members: 2, timeouts: 1, requests: ['update'], goals })));
  });
});
