import { expect, it } from 'vitest';
import { explore } from '../../../../src/entries/testing.js';
import { atomicCommitment } from '../../../stress/models/atomic-commitment.js';

it('participants that follow a decision before they pass it on end differently', () => {
  expect(explore(atomicCommitment(2, 'afterwards')).violation?.name).toBe('all who decide agree');
});
