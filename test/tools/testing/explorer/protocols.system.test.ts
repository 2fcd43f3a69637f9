import { describe, it } from 'vitest';
import { exploreMachines } from '../../../../src/entries/testing.js';
import { primaryBackup } from '../../../stress/models/primary-backup.js';
import { raft, serversSymmetry } from '../../../stress/models/raft.js';
import { zab, zabSymmetry } from '../../../stress/models/zab/broadcast.js';
import { differentHistories, zabElection } from '../../../stress/models/zab/election.js';
import { expectAllToHold } from './outcomes.js';

const network = { maxInFlight: 2, lossy: true };

describe('exhaustive exploration of small models', () => {
  it('Raft keeps its invariants with three servers, an election and a command', () => {
    expectAllToHold(exploreMachines({ ...raft({ elections: 1, network }), symmetry: serversSymmetry() }));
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
