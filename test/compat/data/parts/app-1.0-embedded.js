// The directory of an embedded app with the stored fields that 1.0.0 added.
import { newFieldsIn } from './support/app-1.0/index.js';
import { startEmbedded } from './support/embedded.js';

export const { make, check } = newFieldsIn(startEmbedded, { without: ['merges'], stored: ['given', 'evictedAt'] });
