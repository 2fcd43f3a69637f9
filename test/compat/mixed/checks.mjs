import { join } from 'node:path';
import { installLastRelease, LAST_RELEASE } from '../../../scripts/release/last.js';
import { isStillWritten, partsOf } from '../data/archives.mjs';
import { openPart, writePart } from '../data/run-part.mjs';
import { IS_THOROUGH } from '../lib/environment.mjs';

const SCENARIOS = ['restarts', 'logs', 'app', 'servers', 'services', 'state', 'ids', 'sessions', 'transactions'];
/** `app` runs the clients of these three on one log. */
const THOROUGH_SCENARIOS = ['store', 'jobs', 'streams'];

/** The last release runs beside the new version, which is installed in `next`, and opens the data that it writes. */
export const mixedChecks = (next) => [
  ...[...SCENARIOS, ...(IS_THOROUGH ? THOROUGH_SCENARIOS : [])].map((scenario) => ({
    name: `mixed/${scenario}`,
    run: (node) => node(join(import.meta.dirname, 'scenarios', `${scenario}.mjs`), installLastRelease(), next),
  })),
  ...partsOf(LAST_RELEASE.commit)
    .filter(isStillWritten)
    .map((part) => ({
      name: `mixed/rollback/${part}`,
      run: async (node) => openPart(node, installLastRelease(), part, await writePart(node, next, part)),
    })),
];
