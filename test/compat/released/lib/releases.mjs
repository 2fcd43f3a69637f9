import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { RELEASED } from './environment.mjs';

/**
 * The releases by commit, oldest first.
 *
 * - `hasEarlyData`: its data is checked by `early-data/`, and is not divided into parts.
 * - `hasExamples`: its package contains the examples of the API reference.
 * - `allowsRollback`: it must open the data that the new version writes. Only a thorough run checks that for a release
 *   before the latest.
 * - `mixed`: the scripts `mixed-KIND.mjs` that always run with it. A thorough run adds `mixedIfThorough`.
 */
export const RELEASES = {
  d198248: { hasEarlyData: true, mixedIfThorough: ['logs'] },
  e01c831: { hasEarlyData: true, mixedIfThorough: ['store'] },
  '8ede0d96': { mixedIfThorough: ['logs', 'state', 'store', 'services'] },
  '04335d1a': { hasExamples: true, mixedIfThorough: ['logs', 'state', 'store', 'jobs', 'streams', 'services'] },
  b0a24604: {
    hasExamples: true,
    allowsRollback: true,
    mixed: ['quota'],
    mixedIfThorough: ['restarts', 'logs', 'app', 'servers', 'services', 'state', 'store', 'jobs', 'streams'],
  },
  '15d18cda': {
    hasExamples: true,
    allowsRollback: true,
    mixedIfThorough: ['restarts', 'logs', 'app', 'servers', 'services', 'state', 'ids', 'store', 'jobs', 'streams'],
  },
  '07e9253e': {
    hasExamples: true,
    allowsRollback: true,
    mixed: ['restarts', 'logs', 'app', 'servers', 'services', 'state', 'ids', 'sessions'],
    mixedIfThorough: ['store', 'jobs', 'streams'], // `app` runs the same clients
  },
};

export const LATEST = Object.keys(RELEASES).at(-1);

/** A path inside the folder of a release. */
export const releasePath = (release, ...path) => join(RELEASED, 'releases', release, ...path);

/** The names of the parts that a release has stored data for. */
export const partsOf = (release) => (RELEASES[release].hasEarlyData ? [] : readdirSync(releasePath(release, 'data')));

/** The file names of the programs that were written for a release. */
export function programsOf(release) {
  const folder = releasePath(release, 'programs');
  return existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith('.js')) : [];
}
