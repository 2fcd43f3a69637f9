import { temporaryFolder } from '../lib/environment.mjs';
import { extractPart, frozenCommits, partsOf } from './archives.mjs';
import { openPart } from './run-part.mjs';

/** The new version, which is installed in `next`, opens each part that each release stored. */
export const dataChecks = (next) =>
  frozenCommits().flatMap((commit) =>
    partsOf(commit).map((part) => ({
      name: `data/${commit}/${part}`,
      run: (node) => openPart(node, next, part, extractPart(commit, part, temporaryFolder())),
    })),
  );
