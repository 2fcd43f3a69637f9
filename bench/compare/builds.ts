/** The other builds of quorate that suites measure beside the current one. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { installLastRelease, LAST_RELEASE } from '../../scripts/release/last.js';
import { SAME_BUILD } from '../harness.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

export interface Build {
  /** The label of its results; `undefined` for the current build. */
  readonly peer: string | undefined;
  /** The folder of its `package.json`. */
  readonly folder: string;
  /** The flags with which a Node.js process, and its children, import `quorate` from this build. */
  readonly flags: readonly string[];
}

export const CURRENT_BUILD: Build = { peer: undefined, folder: ROOT, flags: [] };

/** A second copy of the current build shows the noise. */
export const DEFAULT_BUILDS = ['same', LAST_RELEASE.version];

let chosenBuilds: readonly Build[] = [];

/** @param names - each is `same`, the last release's version, or the folder of a built package */
export function chooseBuilds(names: readonly string[]): void {
  chosenBuilds = names.map(findBuild);
}

/** The builds to compare the current one with. */
export const otherBuilds = (): readonly Build[] => chosenBuilds;

export const isBuildName = (name: string): boolean => DEFAULT_BUILDS.includes(name) || existsSync(join(name, 'dist'));

function findBuild(name: string): Build {
  if (name === 'same') return { ...CURRENT_BUILD, peer: SAME_BUILD };
  const folder = name === LAST_RELEASE.version ? join(installLastRelease(), 'node_modules/quorate') : resolve(name);
  const hook = new URL(`release.js?folder=${encodeURIComponent(`${pathToFileURL(folder).href}/`)}`, import.meta.url);
  return { peer: `quorate@${name}`, folder, flags: ['--import', hook.href] };
}
