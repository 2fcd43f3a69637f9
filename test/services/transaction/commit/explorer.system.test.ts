import { expect, it } from 'vitest';
import { explore } from '../../../../src/entries/testing.js';
import { atomicCommitment } from '../../../stress/models/atomic-commitment.js';

it('participants can disagree if they act on a decision before forwarding it', () => {
  expect(explore(atomicCommitment(2, 'afterwards')).violation?.name).toBe('all who decide agree');
});
