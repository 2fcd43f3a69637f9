// The directory of an embedded app with unfinished work.
import { startEmbedded } from './support/embedded.js';
import { openWorkIn } from './support/open-work/index.js';

export const { make, check } = openWorkIn(startEmbedded, { without: ['sql'], stored: ['keepDone', 'keepsDead'] });
