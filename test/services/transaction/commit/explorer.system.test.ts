import { expect, it } from 'vitest';
import { explore } from '../../../../src/entries/testing.ts';
import { atomicCommitment } from '../../../stress/models/atomic-commitment.ts';

it('participants can disagree if they act on a decision before forwarding it', () => {
  expect(explore(atomicCommitment(2, 'afterwards')).violation?.name).toBe('all who decide agree');
});
