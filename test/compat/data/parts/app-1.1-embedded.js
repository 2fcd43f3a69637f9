// The directory of an embedded app with the stored fields that 1.1.0 added.
import { startEmbedded } from './support/embedded.js';
import { newFieldsIn } from './support/app-1.1/index.js';

export const { make, check } = newFieldsIn(startEmbedded, ['completions', 'debts']);
